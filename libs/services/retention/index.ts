/** Lists that limit themselves, on any engine. libs/services/retention/README.md has the rules. */
export { AgreedTime } from './agreed-time.js';
export { type Declaration, DeclaredLimits, type DeclaredList } from './declared-limits.js';
export { noticeOf, limitsOfDeclaration } from './limit-notices.js';
export { type LimitsByList, limitsIn, limitsOfRow, listIdOf, readLimits, recordLimits, tightenLimits } from './limit-record.js';
export { fixedLimits, type LimitSource } from './limit-source.js';
export { sweepLimitedLists } from './limit-sweep.js';
export { limitedStore, type LimitedStore } from './limited-store.js';
export { covers, isLimited, limitsProblem, type ListLimits, sameLimits, widest, withinLimits } from './limits.js';
