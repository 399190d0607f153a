/** Adds the lists of a file, a Redis server or a Cassandra table to the serving store. */
import type { OpenCqlSession } from '@app/cassandra-store';
import type { RowKey } from '@app/contracts';
import { openCassandra } from '@app/engines';
import { type ListStore, readList } from '@app/list-store';
import { addCounts, type Checkpoints, type CopyCounts, type CopyRound, isComplete, NO_COPIES, partsOf } from '@app/migration';
import { callContext, copyRounds, type JobPorts, pacedPorts, repeatRound } from '@app/migration-control';
import { declaredRow, ErasureTimes, subjectOfRow } from '@app/privacy';
import { lastUnlessAborted, unlessAborted } from '@app/runtime';
import { counted } from '@app/terminal';
import { repeat } from '@app/time';
import { lastValueFrom, type Observable } from 'rxjs';
import { copyFile } from './copy-file.js';
import { ImportRecords } from './earlier-imports.js';
import { FollowedLists } from './followed-lists.js';
import { importLimit, type Limit } from './import-limits.js';
import { mergeList, type MergePorts } from './merge-list.js';
import { patientStore } from './patient-store.js';
import { resultOf } from './result-of.js';
import { catalogGenres } from './sources/catalog-genres.js';
import { type OpenedSource, openSource, type SourceOptions } from './sources/open-source.js';
import { ERASED } from './user-changes.js';

const PARTS = 16;
/** Without `follow`, the import fails after this many incomplete rounds, counted from the last one that made progress. */
const ROUNDS_MAX = 5;
/** Longer than in a migration, because each round reads every list of the source in full. */
const ROUND_PAUSE_MS = 5_000;
/** An import can run for days, during which films are added to the catalog. */
const GENRE_REFRESH_MS = 60_000;

export interface ImportPorts extends JobPorts {
  readonly target: ListStore;
  /** Default: the Cassandra driver. */
  readonly openCql?: OpenCqlSession;
}

/** `triptych import --json` prints these fields. */
export interface ImportSummary {
  readonly table: string;
  /** Whether the last finished round copied everything, and no item was withheld. */
  readonly isComplete: boolean;
  /** The number of lists that the last finished round found in the source, and how many of them it could not copy. */
  readonly lists: number;
  readonly failedLists: number;
  /** Totals over all finished rounds: the lists that were written to, and the items added, removed, rewritten or moved. */
  readonly copiedLists: number;
  readonly copiedItems: number;
  /** How many of those items `--follow` removed. */
  readonly removedItems: number;
  /** Totals over all finished rounds: the items that were left out because their list has a later write, or by its limits. */
  readonly outdatedItems: number;
  readonly discardedItems: number;
  /** Totals over all finished rounds: the items that were left out because of an erasure, or that need `--force`. */
  readonly erasedItems: number;
  readonly withheldItems: number;
  /** With `--deleted skip`: the number of rows that were marked as deleted. */
  readonly skippedRows?: number;
}

/** @throws SourceError; UsageError as in `checkSource`; the abort reason if the signal is aborted before the source is open */
export async function importLists(from: string, options: SourceOptions, ports: ImportPorts): Promise<ImportSummary> {
  const { target, clock, output, signal, openCql = openCassandra } = ports;
  const genres$ = catalogGenres(patientStore(target, clock), () => callContext(clock));
  const genreOf = await unlessAborted(lastValueFrom(genres$), signal);
  // Only a declared list can have limits, and they are the same for every owner.
  const anyRow = options.declared && declaredRow(options.declared.list, 'anyone');
  const limit$ = anyRow
    ? await resultOf(
        importLimit(target, anyRow, clock, () => callContext(clock)),
        signal,
      )
    : null;
  const declared = options.declared && { ...options.declared, hasLimits: limit$ !== null };
  const progress = output.progress({ label: 'reading the source' });
  const skipped = options.deleted === 'skip' ? new Map<string, number>() : undefined;
  const opening = openSource(from, { ...options, declared, skipped }, { clock, genreOf, openCql, signal, print: output.print });
  const opened = await unlessAborted(opening, signal).finally(progress.end);
  // A failed refresh keeps the previous genres.
  const refreshGenres = (): void => void genres$.subscribe({ error: () => {} });
  const stopRefreshing = repeat(clock, () => GENRE_REFRESH_MS, refreshGenres);
  try {
    opened.reading.forEach(output.print);
    const summary = await copyFrom(opened, options, limit$, ports);
    if (options.dryRun && summary.isComplete) output.print('the source is valid; nothing was written');
    if (skipped === undefined) return summary;
    const skippedRows = [...skipped.values()].reduce((sum, count) => sum + count, 0);
    output.print(`skipped ${counted(skippedRows, 'row')} marked as deleted`);
    return { ...summary, skippedRows };
  } finally {
    stopRefreshing();
    opened.source.close();
  }
}

function leftOut({ outdated, discarded, erased, withheld }: CopyCounts): string[] {
  return [
    outdated > 0 && `${outdated} skipped because the list has a later write`,
    erased > 0 && `${erased} ${ERASED}`,
    withheld > 0 && `${withheld} withheld`,
    discarded > 0 && `${discarded} discarded by the list's limits`,
  ].filter((part) => part !== false);
}

/** A list that already matches the source is found but not imported. */
function describe(counts: CopyCounts): string {
  const { lists, copied, items, added, removed } = counts;
  const others = Object.entries({ updated: items - added - removed, removed }).filter(([, count]) => count > 0);
  const changes = [`${counted(added, 'item')} added`, ...others.map(([verb, count]) => `${count} ${verb}`)];
  return [`${counted(lists, 'list')} found`, `${copied} imported`, ...changes, ...leftOut(counts)].join(', ');
}

const describeDryRun = (counts: CopyCounts): string =>
  [`dry run: ${counted(counts.lists, 'list')} found`, ...leftOut(counts)].join(', ');

function roundsOf(
  { source, table, undatedMs }: OpenedSource,
  { follow, dryRun, force }: SourceOptions,
  found: Pick<MergePorts, 'limit$' | 'earlier'>,
  importPorts: ImportPorts,
): AsyncGenerator<CopyRound> {
  const ports = { ...importPorts, describe: dryRun ? describeDryRun : describe, listCount: () => source.lists };
  const { target, clock } = ports;
  const erasures = new ErasureTimes(target, clock, () => callContext(clock));
  const copyPorts = {
    ...pacedPorts(ports),
    ...found,
    target,
    undatedMs,
    force,
    erasedAt: (key: RowKey) => erasures.of(subjectOfRow(key)!),
    followed: follow ? new FollowedLists() : undefined,
    isDryRun: dryRun,
  };
  if ('listsIn' in source) return repeatRound(copyFile(source, copyPorts), ROUND_PAUSE_MS, ports);
  const copyList = (key: RowKey): Observable<CopyCounts> => mergeList(copyPorts, key, readList(source, key, copyPorts.context));
  return copyRounds(
    { source, target, copyList, parts: partsOf([table], PARTS), checkpoints: memoryCheckpoints(), pauseMs: ROUND_PAUSE_MS },
    ports,
  );
}

async function copyFrom(
  opened: OpenedSource,
  options: SourceOptions,
  limit$: Observable<Limit> | null,
  ports: ImportPorts,
): Promise<ImportSummary> {
  const { target, clock, output, signal } = ports;
  const { follow, dryRun, declared } = options;
  const { source, table, identity } = opened;
  const list = declared ? `${table} ${declaredRow(declared.list, 'anyone').row}` : table;
  const records = new ImportRecords(patientStore(target, clock), list, identity, () => callContext(clock));
  const earlier = await resultOf(records.earlier(), signal);
  let [total, rounds, fewestLeft] = [NO_COPIES, 0, Infinity];
  let last: CopyRound | undefined;
  for await (const round of roundsOf(opened, options, { limit$, earlier }, ports)) {
    [total, last] = [addCounts(total, round), round];
    if (isComplete(round) && !dryRun) {
      const recorded = lastUnlessAborted(records.record('listsIn' in source ? source.newestMs : round.beganWallMs), signal);
      // While the import follows its source, the next round repeats the write.
      await (follow ? recorded.catch(() => {}) : recorded);
    }
    if (round.left < fewestLeft) [rounds, fewestLeft] = [0, round.left];
    if (follow ? total.withheld > 0 && isComplete(round) : isComplete(round) || ++rounds === ROUNDS_MAX) break;
    // Print an age, not a time of day, because the clocks of the source's writers may differ from this one.
    const ageSeconds = Math.ceil((clock.monotonicMs() - round.beganMs) / 1_000);
    if (isComplete(round)) output.print(`copied: everything up to ${ageSeconds} s ago`);
  }
  if (total.withheld > 0)
    output.print(
      `withheld ${counted(total.withheld, 'item')} that users may have removed, moved or changed in the cluster: to overwrite such changes, repeat the command with --force`,
    );
  return {
    table,
    isComplete: last !== undefined && isComplete(last) && total.withheld === 0,
    lists: last?.lists ?? 0,
    failedLists: last?.left ?? 0,
    copiedLists: total.copied,
    copiedItems: total.items,
    removedItems: total.removed,
    outdatedItems: total.outdated,
    discardedItems: total.discarded,
    erasedItems: total.erased,
    withheldItems: total.withheld,
  };
}

/** Keeps checkpoints only in memory, because the list versions that they record are valid only while the source is open. */
function memoryCheckpoints(): Checkpoints {
  const saved = new Map<number, Uint8Array>();
  return { load: ({ part }) => saved.get(part) ?? null, save: ({ part }, bytes) => void saved.set(part, bytes) };
}
