/**
 * Reads a node's records as of a mark from its chain of backup files, in key order. A checkpoint is already sorted, so it is never
 * loaded into a table. Only the log is loaded, and its changes are merged with the checkpoint's records as they are read.
 */
import type { TimeCut } from '../../core/backup/time-cut.js';
import { ByteWriter } from '../../core/codec/byte-writer.js';
import type { Mutation } from '../../core/codec/log-record.js';
import { knob } from '../../core/knob.js';
import type { OrderedTable } from '../../ports/ordered-table.js';
import { MAX_KEY_BYTES } from '../../ports/storage-engine.js';
import { readCheckpoint, type CheckpointFiles } from '../storage/checkpoint-file.js';
import { isCheckpoint } from './copy-files.js';
import { replayToMark } from './replay-to-mark.js';

const PAGE_BYTES = 256 * 1024;
const END_OF_KEYS = Buffer.alloc(MAX_KEY_BYTES + 1, 0xff);
/** Represents a deletion among the log's changes. No record is empty, because each has a checksum. */
const DELETED = new Uint8Array(0);

/** A record whose value ends with its checksum (log-record.ts). */
export interface SealedRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface ChainToRead {
  readonly files: CheckpointFiles;
  /** All files of the chain, in order. */
  readonly names: readonly string[];
  /** The id of the mark to stop at. */
  readonly mark: string;
  readonly cut?: TimeCut | undefined;
  /** Selects the records to read. Default: all. */
  readonly only?: ((key: Uint8Array) => boolean) | undefined;
}

/**
 * Replays the log, yielding every few groups, and returns the records. Reading them throws STORE_RECORD_CORRUPT at the first
 * damaged part of the checkpoint. The records before that part are correct.
 * @param changes an empty table, which must stay open until the records have been read
 * @throws the errors of `replayToMark`
 */
export function* archivedRecords(
  { files, names, mark, cut, only = () => true }: ChainToRead,
  changes: OrderedTable,
): Generator<unknown, Iterable<SealedRecord>> {
  const apply = (mutations: readonly Mutation[]): void =>
    changes.apply(mutations.filter(({ key }) => only(key)).map(({ key, value }) => ({ key, value: value ?? DELETED })));
  yield* replayToMark(files, names, mark, { apply }, cut);
  const [first = ''] = names;
  return overlaid(isCheckpoint(first) ? checkpointRecords(files, first, only) : [], recordsOf(changes));
}

function* overlaid(stored: Iterable<SealedRecord>, changes: Iterator<SealedRecord, void>): Generator<SealedRecord> {
  let change = changes.next().value;
  for (const record of stored) {
    let order = 1;
    while (order !== 0 && change !== undefined && (order = Buffer.compare(change.key, record.key)) <= 0) {
      if (change.value.length > 0) yield change;
      change = changes.next().value;
    }
    if (order !== 0) yield record;
  }
  for (; change !== undefined; change = changes.next().value) if (change.value.length > 0) yield change;
}

function* checkpointRecords(files: CheckpointFiles, name: string, only: (key: Uint8Array) => boolean): Generator<SealedRecord> {
  const groups: (readonly Mutation[])[] = [];
  const reading = readCheckpoint(files, name, (records) => groups.push(records));
  for (let isRead = false; !isRead;) {
    isRead = reading.next().done === true;
    for (const group of groups.splice(0)) for (const record of group) if (only(record.key)) yield record as SealedRecord;
  }
}

/** Yields copies of all records of a table, in key order. The caller may use the table during the iteration. */
export function* recordsOf(table: Pick<OrderedTable, 'scan'>): Generator<SealedRecord, void> {
  for (let start: Uint8Array = new Uint8Array(0); ;) {
    const page: SealedRecord[] = [];
    const copies = new ByteWriter(PAGE_BYTES + PAGE_BYTES / 16);
    table.scan({ start, end: END_OF_KEYS }, (key, value) => {
      page.push({ key: copies.kept(key), value: copies.kept(value) });
      return copies.length < knob(PAGE_BYTES, 1_024);
    });
    yield* page;
    if (copies.length < knob(PAGE_BYTES, 1_024)) return;
    start = Buffer.concat([page.at(-1)!.key, Buffer.of(0)]);
  }
}
