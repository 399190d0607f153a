/** Lists that limit themselves, on any engine. libs/services/retention/README.md has the rules. */
export { AgreedTime } from './agreed-time.js';
export { limitedStore, type LimitedStore } from './limited-store.js';
export { type LimitedList, limitsIn, limitsOfRow, limitsProblem, type ListLimits, withinLimits } from './limits.js';
export { sweepLimitedLists } from './limit-sweep.js';
