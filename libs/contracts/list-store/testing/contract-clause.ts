import type { ListStoreDriver } from './list-store-driver.js';

/** Guarantees that an engine may not provide, or that a harness may be unable to test. */
export type OptionalPromise =
  /** A reply names the replicas that it is based on. */
  | 'names replicas'
  /** A list has a maximum number of items. */
  | 'limits lists'
  /** A write whose reply was lost can be retried idempotently, or overridden using the `pending` from its error. */
  | 'continues writes'
  /** A session can override its own write with an unknown outcome using only `seen`. */
  | 'overrides by session'
  /** The harness can run `writeAll` and `clear`. */
  | 'writes batches'
  /** A batch or a clear whose reply was lost can be resumed with the `pending` from its error. */
  | 'continues batches'
  /** As 'overrides by session', if one of the two writes is a batch or a clear. */
  | 'overrides batches by session'
  /** `write` can update the fields of a value. */
  | 'updates fields'
  /** An update with `defaults` creates an absent item. */
  | 'upserts'
  /** `write` checks `condition`. */
  | 'checks conditions'
  /** A conditional write whose reply was lost never follows a later one, and its retry reports its outcome. */
  | 'decides conditions'
  /** The harness can run the calls of `ownerIndex`. */
  | 'indexes owners'
  /** A watcher receives changes as they happen. */
  | 'watches'
  /** A watcher that reconnects receives only the changes it missed. */
  | 'resumes watches';

/** Declares a test. If it depends on an optional guarantee that the engine lacks, it is skipped with the reason. */
export type Clause = (title: string, test: (list: ListStoreDriver) => void, promise?: OptionalPromise) => void;
