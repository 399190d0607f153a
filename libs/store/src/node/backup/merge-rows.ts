/**
 * Merges the rows of one archived node into the replicas of a new cluster. What one node missed, another one has: after the rows of all
 * archived nodes, each replica has everything that was acknowledged before the mark.
 *
 * Rows are merged whole, with their contexts, as repair does it. So a film that one node had removed is not brought back by another that had
 * not heard of it, nor by a device that repeats an old request later. Hints are applied too: where a write counted hints, they may be all
 * there is of it.
 */
import { TriptychError, type RowKey } from '@app/contracts';
import { CausalContext } from '../../core/causality/causal-context.js';
import { unseal } from '../../core/codec/log-record.js';
import { decodeHint, hintRange, type Hint } from '../../core/hints/hint-record.js';
import {
  coversKnowledge,
  knowledgeOfIntact,
  NOTHING_KNOWN,
  type RowKnowledge,
  type RowSnapshot,
} from '../../core/row/causal-map.js';
import { decodeDelta, isCell, type LiveDelta } from '../../core/row/delta.js';
import type { RowItems } from '../../core/row/inline-items.js';
import { rowOfRecordKey, ROWS_START } from '../../core/row/row-keys.js';
import type { OrderedTable } from '../../ports/ordered-table.js';
import { MAX_KEY_BYTES } from '../../ports/storage-engine.js';
import { isCorruption, keysOf, RowRecords, type RecordReader } from '../rows/row-records.js';
import type { RowStore } from '../rows/row-store.js';

/** More writes at once would fill the memory; RowStore refuses them far later. */
const WRITES_AT_ONCE = 1_000;
/** Yields to the caller after this many rows, even if they needed no write because other archived nodes had them too. */
const ROWS_A_TURN = 1_000;
const HINTS_AT_ONCE = 100;
const END_OF_KEYS = Buffer.alloc(MAX_KEY_BYTES + 1, 0xff);

export interface MergeCounts {
  rows: number;
  /** Those of which records were damaged. What was intact has been merged. */
  damagedRows: number;
}

/**
 * Yields while it waits for writes, and returns once all are settled.
 * @param table what replayToMark has filled   @param replicasOf the new replicas of a row   @throws the first error of a write
 */
export function* mergeRows(table: OrderedTable, replicasOf: (key: RowKey) => readonly RowStore[]): Generator<void, MergeCounts> {
  const reader = readerOf(table);
  // How concurrent values are ranked does not matter here: all of them are merged.
  const records = new RowRecords(
    reader,
    () => 'latest',
    () => undefined,
  );
  const counts: MergeCounts = { rows: 0, damagedRows: 0 };
  let writesInFlight = 0;
  let failure: Error | null = null;
  const settle = (error?: Error): void => {
    writesInFlight--;
    failure ??= error ?? null;
  };
  const untilAtMost = function* (count: number): Generator<void> {
    while (writesInFlight > count && failure === null) yield;
    if (failure !== null) throw failure;
  };

  for (const key of rowsIn(table)) {
    const { snapshot, isDamaged } = wholeRow(records, key);
    if (++counts.rows % ROWS_A_TURN === 0) yield;
    if (isDamaged) counts.damagedRows++;
    for (const replica of replicasOf(key)) {
      if (coversKnowledge(replica.latestHeader(key), snapshot)) continue;
      writesInFlight++;
      replica.merge(key, snapshot, settle);
    }
    yield* untilAtMost(WRITES_AT_ONCE);
  }
  for (const { key, delta } of hintsIn(reader)) {
    for (const replica of replicasOf(key)) {
      writesInFlight++;
      replica.apply(key, decodeDelta(delta), settle);
    }
    yield* untilAtMost(WRITES_AT_ONCE);
  }
  yield* untilAtMost(0);
  return counts;
}

/** Reads the row with its context; of a damaged one what is intact, with a context to match (row model, F8). */
function wholeRow(records: RowRecords, key: RowKey): { snapshot: RowSnapshot; isDamaged: boolean } {
  try {
    const header = records.header(key);
    const items = records.items(key);
    const itemCount = [...items.values()].filter((versions) => versions.some(isCell)).length;
    if (itemCount !== header.itemCount) throw new TriptychError('STORE_RECORD_CORRUPT', 'items are missing');
    return { snapshot: snapshotOf(header, items), isDamaged: header.isDamaged };
  } catch (error) {
    if (!isCorruption(error)) throw error;
    const { items } = records.salvage(key);
    return { snapshot: snapshotOf(knowledgeOfIntact([...items.values()].flat()), items), isDamaged: true };
  }
}

function snapshotOf({ context, voided }: RowKnowledge, items: RowItems): RowSnapshot {
  const versions: LiveDelta[] = [...items.values()].flat();
  return { base: NOTHING_KNOWN, context, voided, live: CausalContext.of(versions.map(({ dot }) => dot)), versions };
}

/**
 * Sorted by table and name.
 * @param only the name of a table; default: all tables
 */
export function* rowsIn(table: Pick<RecordReader, 'scan'>, only?: string): Generator<RowKey> {
  let from: Uint8Array = only === undefined ? ROWS_START : Buffer.from(`${only}\0`, 'latin1');
  const end = only === undefined ? END_OF_KEYS : Buffer.from(`${only}\x01`, 'latin1');
  for (;;) {
    let found = null as Uint8Array | null;
    table.scan({ start: from, end }, (recordKey) => {
      found = Uint8Array.from(recordKey);
      return false;
    });
    if (found === null) return;
    const key = rowOfRecordKey(found);
    if (key !== null) yield key;
    from = key === null ? Buffer.concat([found, Buffer.of(0)]) : keysOf(key).all().end;
  }
}

function* hintsIn(reader: RecordReader): Generator<Hint> {
  let last: Uint8Array | null = null;
  for (;;) {
    const hints: Hint[] = [];
    reader.scan(hintRange(null, last), (recordKey, value) => {
      last = Uint8Array.from(recordKey);
      if (value !== null) hints.push(decodeHint(Uint8Array.from(value)));
      return hints.length < HINTS_AT_ONCE;
    });
    if (hints.length === 0) return;
    yield* hints;
  }
}

/** Like an engine, but without one: checks each record's checksum. */
function readerOf(table: OrderedTable): RecordReader {
  return {
    get(key) {
      const sealed = table.get(key);
      if (sealed === undefined) return undefined;
      const value = unseal(key, sealed);
      if (value === null) throw new TriptychError('STORE_RECORD_CORRUPT', 'a record fails its checksum');
      return Buffer.from(value);
    },
    scan: (range, visit) => table.scan(range, (key, sealed) => visit(key, unseal(key, sealed))),
  };
}
