/**
 * Encodes a batch or a clear whose outcome is unknown, like write-record.ts. A retry rebuilds the mutation with its original
 * stamp, which makes the retry idempotent.
 *
 * Layout: the byte 0xca, and then the record as JSON.
 */
import { batchItems, type PackedResult, packResult, unpackResult, type WriteAllRequest } from '@app/list-store';
import type { Change, Mutation } from './partitions.js';
import type { PlannedBatch, PlannedClear } from './plan-batch.js';
import { foreign, requireRecent, VERSION } from './write-record.js';

interface BatchRecord {
  readonly stamp: number;
  readonly results: readonly PackedResult[];
  /** The indexes of the items that were present, and that the mutation writes nevertheless. */
  readonly rewritten: readonly number[];
}

interface ClearRecord {
  readonly stamp: number;
  readonly removed: number;
}

/** Returns a new stamp for the head, which exceeds the given one. */
type NextStamp = (after: number) => number;

export function batchRecord({ mutation, results }: PlannedBatch): Uint8Array {
  const { stamp, changes } = mutation!;
  const written = new Set(changes.flatMap((change) => (change.kind === 'put' ? change.item.item : [])));
  const rewritten = results.flatMap((one, at) => (one.result === 'present' && written.has(one.item.item) ? at : []));
  return encode({ stamp, results: results.map(packResult), rewritten });
}

export const clearRecord = ({ mutation, removed }: PlannedClear): Uint8Array => encode({ stamp: mutation.stamp, removed });

/**
 * @param oldest see `repeatedMutation`
 * @throws TriptychError RETRY_TOKEN_INVALID if the batch has an add that is older than `oldest`, or comes from another engine
 */
export function repeatedBatch(request: WriteAllRequest, state: Uint8Array, nextStamp: NextStamp, oldest: number): PlannedBatch {
  const { stamp, results: packed, rewritten } = decode(state) as BatchRecord;
  const names = batchItems(request);
  const results = packed.map((one, at) => unpackResult(one, names[at]!));
  const isRewritten = new Set(rewritten);
  const puts = results.flatMap((one, at): Change[] =>
    'item' in one && (one.result === 'added' || isRewritten.has(at)) ? [{ kind: 'put', item: one.item }] : [],
  );
  if (puts.length > 0) requireRecent(stamp, oldest);
  const removals = (request.remove ?? []).map((item): Change => ({ kind: 'remove', item }));
  return { mutation: repeated(stamp, nextStamp, [...removals, ...puts]), results };
}

/** @throws TriptychError RETRY_TOKEN_INVALID if the clear comes from another engine */
export function repeatedClear(state: Uint8Array, nextStamp: NextStamp): PlannedClear {
  const { stamp, removed } = decode(state) as ClearRecord;
  return { mutation: repeated(stamp, nextStamp, [{ kind: 'clear' }]), removed };
}

const repeated = (stamp: number, nextStamp: NextStamp, changes: readonly Change[]): Mutation => ({
  stamp,
  head: { stamp: nextStamp(stamp), itemCount: null },
  changes,
});

const encode = (record: BatchRecord | ClearRecord): Uint8Array =>
  Buffer.concat([Uint8Array.of(VERSION), Buffer.from(JSON.stringify(record))]);

/** The state was signed by a gateway, so a state with this engine's first byte is well-formed. */
function decode(state: Uint8Array): unknown {
  if (state[0] !== VERSION) throw foreign();
  return JSON.parse(Buffer.from(state.subarray(1)).toString());
}
