/** Former names that `@app/store` still exports for released code. */
export { mergeSeen as seenByBoth } from '../../../store/src/core/causality/seen-row.js';
export { initialMembership as founded } from '../../../store/src/core/membership/membership.js';
export { parseLevel as levelNamed } from '../../../store/src/core/quorum/consistency-level.js';
export { STOOD_STILL_MS, TokenBucket as HedgeBudget, type TokenBucketPolicy as HedgeBudgetPolicy } from '@app/time';
