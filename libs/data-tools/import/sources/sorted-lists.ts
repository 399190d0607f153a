/** Serves the lists of a file from its groups on disk. */
import { setImmediate } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import { declaredRow } from '@app/privacy';
import { counted } from '@app/terminal';
import type { FileOptions, FileSource } from './file-options.js';
import { listOf, inOrder, itemsOf, type ListOptions, orderWithoutEffect } from './item-list.js';
import { type ItemRecord, nounOf } from './item-record.js';
import type { GroupedScratch } from './grouped-scratch.js';
import { ErrorCollector } from './error-collector.js';
import { SourceError } from './source-error.js';

/**
 * Validates and counts all lists.
 * @throws SourceError that lists the first few errors, or the abort reason of the signal
 */
export async function sortedLists(
  name: string,
  scratch: GroupedScratch,
  reading: readonly string[],
  given: Omit<ListOptions, 'place'> & Pick<FileOptions, 'signal'>,
): Promise<FileSource> {
  const options: ListOptions = { ...given, place: ({ line }) => `${name}, line ${line}` };
  const { declared, order, undatedMs } = options;
  /** The groups in which a list has several records for one film. Other groups are not checked for duplicates again. */
  const withRepeats = new Set<number>();
  const errors = new ErrorCollector();
  let [lists, films, undated, unplaced, checksum, newestMs] = [0, 0, 0, 0, 0, 0];
  for (let group = 0; group < scratch.groupCount; group++) {
    // Yield to the event loop so that signals are handled. A large file takes minutes.
    await setImmediate();
    given.signal?.throwIfAborted();
    for (const records of recordsIn(scratch, group).values()) {
      const list = errors.collect(() => listOf(records, options)) ?? records;
      if (list.length < records.length) withRepeats.add(group);
      lists++;
      films += list.length;
      const ofOwner = crc32(`${list[0]!.user} `);
      for (const { item, atMs, changedMs = atMs } of list) {
        checksum = (checksum + crc32(item, ofOwner)) % 2 ** 48;
        if (changedMs === null) undated++;
        else newestMs = Math.max(newestMs, changedMs);
      }
      if (list[0]!.order === null) unplaced++;
    }
  }
  errors.raise();
  if (films === 0)
    throw new SourceError(declared ? [`${name} has no items to import`, ...reading].join('; ') : `${name} has no films`);
  if (order !== undefined && unplaced === 0) throw orderWithoutEffect();
  if (undated > 0)
    reading = [...reading, `default date for ${counted(undated, nounOf(options))}: ${new Date(undatedMs).toISOString()}`];
  const listsIn: FileSource['listsIn'] = (group) =>
    [...recordsIn(scratch, group)]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([owner, records]) => ({
        row: declared ? declaredRow(declared.list, owner).row : owner,
        items: () => itemsOf((withRepeats.has(group) ? listOf : inOrder)(records, options), options),
      }));
  const table = declared?.list.table ?? options.table;
  const identity = `${films} ${checksum}`;
  return {
    table,
    lists,
    films,
    identity,
    newestMs,
    reading,
    groupCount: scratch.groupCount,
    listsIn,
    close: () => scratch.close(),
  };
}

function recordsIn(scratch: GroupedScratch, group: number): Map<string, ItemRecord[]> {
  const lists = new Map<string, ItemRecord[]>();
  let list: ItemRecord[] = [];
  scratch.forEach(group, (record) => {
    // In most files, each user's records are consecutive.
    if (list[0]?.user !== record.user) {
      list = lists.get(record.user) ?? [];
      lists.set(record.user, list);
    }
    list.push(record);
  });
  return lists;
}
