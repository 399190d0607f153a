/** The port between services and a storage engine, and the tokens that clients carry between gateways. */
export type {
  Achieved,
  AddAllReply,
  ClearReply,
  ClearRequest,
  ClockProbe,
  LimitedClearRequest,
  EvictRequest,
  GetReply,
  ItemCount,
  ItemResult,
  HintingStore,
  ListReply,
  ListStore,
  ListStoreRequest,
  PendingBatch,
  PendingWrite,
  Retention,
  RowEvent,
  RowReply,
  WriteAllReply,
  WriteAllRequest,
  WriteFailure,
  WriteReply,
  WriteRequest,
} from './list-store.js';
export { LIST_STORE_METHODS } from './list-store.js';
export type { CandidatePage, CandidatesRequest, IndexedItem, IndexedList, OwnerIndex } from './owner-index.js';
export { foreignOwnersCursor, isRowOfList, wrapOwnerIndex } from './owner-index.js';
export type { ScannedRow, TableScan, TableScanReply, TableScanRequest } from './table-scan.js';
export { openRetryToken, RETRY_TOKEN_MAX_LENGTH, sealRetryToken } from './retry-token.js';
export { seal, sealedMaxBytes, type SealSecret, unseal } from './seal.js';
export type { SeenRow, SeenRows, SessionMemory } from './session-memory.js';
export { SESSION_TOKEN_MAX_LENGTH, SessionToken } from './session-token.js';
export { retryAfterRemoval, sameOperation, UncertainWrite } from './uncertain-write.js';
export {
  type BatchItems,
  batchItems,
  isUncertainBatch,
  pendingBatch,
  REQUEST_HASH_BYTES,
  requestHashOf,
  requireValues,
  resumedState,
  UncertainBatch,
} from './batch.js';
export { BATCH_TOKEN_MAX_LENGTH, openBatchToken, sealBatchToken } from './batch-token.js';
export { foreignCursorError, POSITIONS } from './foreign-cursor.js';
export { type PackedResult, packResult, unpackResult } from './packed-results.js';
export { conditionalLevels, conditionalWriteLost, conditionFailed, tooManyContenders } from './conditions.js';
export { KeyedQueue } from './keyed-queue.js';
export { chunksOf } from './chunks-of.js';
export { LIST_PAGE_ITEMS, readList } from './read-list.js';
export { LONG_ROW_BYTES, MemoryBudget, type MemoryClaim, NoRoom } from './memory-budget.js';
export { changesBetween, type CopiedItem, rowCopies, RowCopy, wholeItem, withDigest } from './row-copy.js';
export { type SharedText, TextBudget } from './text-budget.js';
export { byPlace, readRow, type WholeRow } from './read-row.js';
export type { ChangeFeed, FeedPage, FeedRequest } from './change-feed.js';
export { decodeProgress, encodeProgress, progressPrefix, progressPrefixes } from './follower-progress.js';
export { type ProgressRow, StoredLags } from './stored-lags.js';
