/** Moves lists from one store to another while devices continue to use them. */
export { GatewaysBehind, PlanChanges } from './change-plan.js';
export { checkPart, type ComparedList, ComparedRows } from './check-part.js';
export type { Checkpoints, CopyCounts, CopyPorts, TablePart } from './copy-part.js';
export { addCounts, countsOfCopied, countsOfFailed, NO_COPIES } from './copy-part.js';
export { copyRound, type CopyRound, isComplete, partsOf, roundOf } from './copy-table.js';
export { GatewayReporter, type GatewayReport, readReports } from './gateway-reports.js';
export { withLastWrites } from './last-writes.js';
export { listDifference, type ListStep } from './list-difference.js';
export { isCopied, KEY_IDS_ROW, STORE_ROW } from './local-rows.js';
export { MigratingStore, type MigratingStorePorts } from './migrating-store.js';
export { type MigrationPlan, type MigrationSide, NOT_MIGRATING, otherSide, type Side } from './migration-plan.js';
export { applySteps } from './repair-list.js';
export { repairLists } from './repair-lists.js';
export type { ShadowCounts } from './shadow-calls.js';
export { writeUntilCertain } from './write-until-certain.js';
