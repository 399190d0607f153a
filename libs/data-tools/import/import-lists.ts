/** Adds the lists of a file, a Redis server or a Cassandra table to the serving store. */
import type { OpenCqlSession } from '@app/cassandra-store';
import { openCassandra } from '@app/engines';
import type { ListStore } from '@app/list-store';
import { type Checkpoints, type CopyRound, isComplete, partsOf } from '@app/migration';
import { callContext, copyRounds, type JobPorts, pacedPorts, repeatRound } from '@app/migration-control';
import { unlessAborted } from '@app/runtime';
import { counted } from '@app/terminal';
import { repeat } from '@app/time';
import { lastValueFrom } from 'rxjs';
import { copyFile } from './copy-file.js';
import { catalogGenres } from './sources/catalog-genres.js';
import { type OpenedSource, openSource, type SourceOptions } from './sources/open-source.js';

const PARTS = 16;
/** Without `follow`, the import fails after this many incomplete rounds. */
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
  /** Whether the last finished round copied everything. */
  readonly isComplete: boolean;
  /** The number of lists that the last finished round found in the source, and how many of them it could not copy. */
  readonly lists: number;
  readonly failedLists: number;
  /** Totals over all finished rounds: the lists that were written to, and the items added, removed, rewritten or moved. */
  readonly copiedLists: number;
  readonly copiedItems: number;
  /** With `--deleted skip`: the number of rows that were marked as deleted. */
  readonly skippedRows?: number;
}

/** @throws SourceError; UsageError as in `checkSource`; the abort reason if the signal is aborted before the source is open */
export async function importLists(from: string, options: SourceOptions, ports: ImportPorts): Promise<ImportSummary> {
  const { target, clock, output, signal, openCql = openCassandra } = ports;
  const genres$ = catalogGenres(target, () => callContext(clock));
  const genreOf = await unlessAborted(lastValueFrom(genres$), signal);
  const progress = output.progress({ label: 'reading the source' });
  const skipped = options.deleted === 'skip' ? new Map<string, number>() : undefined;
  const opening = openSource(from, { ...options, skipped }, { clock, genreOf, openCql, signal, print: output.print });
  const opened = await unlessAborted(opening, signal).finally(progress.end);
  // A failed refresh keeps the previous genres.
  const refreshGenres = (): void => void genres$.subscribe({ error: () => {} });
  const stopRefreshing = repeat(clock, () => GENRE_REFRESH_MS, refreshGenres);
  try {
    opened.reading.forEach(output.print);
    const summary = await copyFrom(opened, options, ports);
    if (skipped === undefined) return summary;
    const skippedRows = [...skipped.values()].reduce((sum, count) => sum + count, 0);
    output.print(`skipped ${counted(skippedRows, 'row')} marked as deleted`);
    return { ...summary, skippedRows };
  } finally {
    stopRefreshing();
    opened.source.close();
  }
}

/** A list that already matches the source is found but not imported. */
const describe = ({ lists, copied, items }: Pick<CopyRound, 'lists' | 'copied' | 'items'>): string =>
  `${counted(lists, 'list')} found, ${copied} imported, ${counted(items, 'item')} updated`;

function roundsOf({ source, table }: OpenedSource, importPorts: ImportPorts): AsyncGenerator<CopyRound> {
  const ports = { ...importPorts, describe };
  const { target } = ports;
  if ('listsIn' in source)
    return repeatRound(copyFile(source, { ...pacedPorts(ports), target }), source.groupCount, ROUND_PAUSE_MS, ports);
  return copyRounds(
    { source, target, parts: partsOf([table], PARTS), checkpoints: memoryCheckpoints(), pauseMs: ROUND_PAUSE_MS },
    ports,
  );
}

async function copyFrom(opened: OpenedSource, { follow, dryRun }: SourceOptions, ports: ImportPorts): Promise<ImportSummary> {
  const { clock, output } = ports;
  const summary = { table: opened.table, isComplete: false, lists: 0, failedLists: 0, copiedLists: 0, copiedItems: 0 };
  if (dryRun && 'listsIn' in opened.source) {
    output.print('the file is valid; nothing was written');
    return { ...summary, isComplete: true, lists: opened.source.lists };
  }
  let rounds = 0;
  for await (const round of roundsOf(opened, ports)) {
    summary.isComplete = isComplete(round);
    summary.lists = round.lists;
    summary.failedLists = round.left;
    summary.copiedLists += round.copied;
    summary.copiedItems += round.items;
    if (!follow && (summary.isComplete || ++rounds === ROUNDS_MAX)) break;
    // Print an age, not a time of day, because the clocks of the source's writers may differ from this one.
    const ageSeconds = Math.ceil((clock.monotonicMs() - round.beganMs) / 1_000);
    if (summary.isComplete) output.print(`copied: everything up to ${ageSeconds} s ago`);
  }
  return summary;
}

/** Keeps checkpoints only in memory, because the list versions that they record are valid only while the source is open. */
function memoryCheckpoints(): Checkpoints {
  const saved = new Map<number, Uint8Array>();
  return { load: ({ part }) => saved.get(part) ?? null, save: ({ part }, bytes) => void saved.set(part, bytes) };
}
