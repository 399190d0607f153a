/** Export and erasure of a user's data, over any ListStore. See docs/internals/erasure.md. */
export { eraseUser, eraseUsers, type ErasingSession } from './erase-user.js';
export { backupRowsOfUser, ErasedInBackup, erasuresIn } from './erased-in-backup.js';
export { erasedAt, type ListedErasure, listErasures, listSweeps } from './erasure-records.js';
export { type Erasure, isErasureRow, isOpenErasureRow, type SweptErasure } from './erasure-rows.js';
export { exportUser, storedValue } from './export-user.js';
export { guardedStore, type GuardOptions } from './guarded-store.js';
export { registryOf, rowsOfUser } from './list-registry.js';
export { erasureView, parseErasures, parseUserIds } from './saved-files.js';
export { sweepContinuously } from './sweep.js';
