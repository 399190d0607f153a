/**
 * Merges the rows of one backed-up node into the replicas of a new cluster. A single node may have missed writes, but once all
 * nodes have been merged, each replica holds every write acknowledged before the mark.
 *
 * As in repair, rows are merged whole, with their causal contexts. A removed film is therefore not brought back by a node that
 * missed the removal, or by a device that later retries an old request. Hints are applied too, because they may be the only
 * copies of a write that was acknowledged by a sloppy quorum.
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
import { WritesInFlight } from './writes-in-flight.js';

/** Yield to the caller after this many rows, even if none of them needed a write. */
const ROWS_A_TURN = 1_000;
const HINTS_AT_ONCE = 100;
const END_OF_KEYS = Buffer.alloc(MAX_KEY_BYTES + 1, 0xff);

export interface MergeCounts {
  rows: number;
  /** Rows with damaged records. Their intact records were merged. */
  damagedRows: number;
}

/**
 * Merges all rows and hints. Yields while waiting for writes, and returns once all writes have settled.
 * @param table the records rebuilt by replayToMark
 * @param replicasOf returns a row's replicas in the new cluster
 * @throws the first write error
 */
export function mergeRows(table: OrderedTable, replicasOf: (key: RowKey) => readonly RowStore[]): Generator<void, MergeCounts> {
  return mergeRecords(readerOf(table), replicasOf);
}

/** Like `mergeRows`, for the records of a storage engine. */
export function* mergeRecords(
  reader: RecordReader,
  replicasOf: (key: RowKey) => readonly RowStore[],
): Generator<void, MergeCounts> {
  // The sibling rule is irrelevant here, because all concurrent versions are merged.
  const records = new RowRecords(
    reader,
    () => 'latest',
    () => undefined,
  );
  const counts: MergeCounts = { rows: 0, damagedRows: 0 };
  const writes = new WritesInFlight();
  for (const key of rowsIn(reader)) {
    const { snapshot, isDamaged } = wholeRow(records, key);
    if (++counts.rows % ROWS_A_TURN === 0) yield;
    if (isDamaged) counts.damagedRows++;
    for (const replica of replicasOf(key)) {
      if (coversKnowledge(replica.latestHeader(key), snapshot)) continue;
      replica.merge(key, snapshot, writes.begin());
    }
    yield* writes.untilFew();
  }
  for (const { key, delta } of hintsIn(reader)) {
    for (const replica of replicasOf(key)) {
      replica.apply(key, decodeDelta(delta), writes.begin());
    }
    yield* writes.untilFew();
  }
  yield* writes.untilNone();
  return counts;
}

/**
 * Reads a row and its context. For a damaged row, returns the intact versions and a context that covers only what those versions
 * prove (row model, F8).
 */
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
 * Yields row keys, sorted by table and row name.
 * @param only restricts the scan to this table; default: all tables
 * @param prefix restricts the scan of that table to the rows whose names start with this text
 */
export function* rowsIn(table: Pick<RecordReader, 'scan'>, only?: string, prefix = ''): Generator<RowKey> {
  let from: Uint8Array = only === undefined ? ROWS_START : Buffer.from(`${only}\0${prefix}`, 'latin1');
  const end = only === undefined ? END_OF_KEYS : Buffer.from(`${only}\x01`, 'latin1');
  for (;;) {
    let found = null as Uint8Array | null;
    table.scan({ start: from, end }, (recordKey) => {
      found = Uint8Array.from(recordKey);
      return false;
    });
    if (found === null) return;
    const key = rowOfRecordKey(found);
    if (key?.row.startsWith(prefix) === false) return;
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

/** Reads a bare table as the storage engine would, verifying each record's checksum. */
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
