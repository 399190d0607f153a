/** Moves lists from one store to another while devices continue to use them. */
export { type Checkpoints, type CopyCounts, type CopyPorts, type TablePart } from './copy-part.js';
export { copyRound, type CopyRound, isComplete, partsOf } from './copy-table.js';
export { type ListDifference, listDifference, type ListStep } from './list-difference.js';
export { compareLists, type ListCopyPorts, type RepairedList, repairList, readList } from './repair-list.js';
export { repairLists, type RepairPorts } from './repair-lists.js';
export { GatewaysBehind, PlanChanges, type PlanPorts } from './change-plan.js';
export { checkPart, type CheckPorts, type ComparedList, ComparedRows } from './check-part.js';
export { GatewayReporter, type GatewayReport, readReports, REPORTS, SILENT_MS } from './gateway-reports.js';
export { MigratingStore, type MigratingStorePorts } from './migrating-store.js';
export {
  type MigrationPlan,
  type MigrationPorts,
  type MigrationSide,
  NOT_MIGRATING,
  otherSide,
  type Side,
} from './migration-plan.js';
export { isCopied, KEY_IDS_ROW, STORE_ROW } from './own-rows.js';
export { planFrom, planTexts } from './plan-settings.js';
export { ShadowCalls, type ShadowCallsPorts, type ShadowCounts } from './shadow-calls.js';
export { TwoStores, type TwoStoresPorts } from './two-stores.js';
