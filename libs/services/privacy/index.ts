/** Export and erasure of the data of users and groups, and the names of the stored lists, over any ListStore. See libs/services/privacy/README.md. */
export { eraseUser, eraseUsers, type ErasingSession } from './erase-user.js';
export { backupRowsOfUser, ErasedInBackup, erasuresIn } from './erased-in-backup.js';
export { erasedAt, type ListedErasure, listErasures, listSweeps, readErasures } from './erasure-records.js';
export { type Erasure, isErasureRow, isOpenErasureRow, type SweptErasure } from './erasure-rows.js';
export { ErasureTimes } from './erasure-times.js';
export { exportUser } from './export-user.js';
export { guardedStore, type GuardOptions } from './guarded-store.js';
export { LatestErasures } from './latest-erasures.js';
export {
  BUILT_IN_LISTS,
  declarationsIn,
  findList,
  fullNameOf,
  isRowOfList,
  knownLists,
  listsNamed,
  type NamedList,
  publishList,
} from './list-directory.js';
export { markDropped, registryOf, rowsOfUser } from './list-registry.js';
export { registerStoredLists } from './stored-lists.js';
export { applyMissedErasures } from './missed-erasures.js';
export { readerWithinLimits } from './read-row.js';
export { replacedList } from './replaced-list.js';
export { storedValue } from './stored-value.js';
export { erasureView, parseErasures, parseUserIds, savedErasure, subjectView } from './saved-files.js';
export {
  coveringSubjects,
  declaredRow,
  distinctNameOf,
  isRowOfSubject,
  partsOfRow,
  type Owner,
  partsOfSubject,
  qualifiedNameOf,
  subjectOf,
  subjectOfRow,
} from './subjects.js';
export { sweepContinuously } from './sweep.js';
export { forgetSource, readSources, recordSource, sourceId } from './data-sources.js';
