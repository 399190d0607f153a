/** `migrate copy`: everything once, and from then on what users change. */
import { pause } from '@app/circuit';
import { FILM_TABLES } from '@app/contracts';
import type { ListStore, TableScan } from '@app/list-store';
import { type CopyPorts, copyRound, type CopyRound, isComplete, isCopied, partsOf } from '@app/migration';
import { type Clock, systemClock } from '@app/time';
import { fromEvent, lastValueFrom, map, merge, take, takeUntil, tap } from 'rxjs';
import { context } from './connection.js';
import { counted } from '@app/terminal';
import { type Pace, turnsOf } from './pace.js';
import type { ProgressFiles } from './progress-files.js';
import { ListsGone } from './lists-gone.js';

const PARTS = 64;
const PROGRESS_MS = 5_000;
/** Between two rounds, since each of them looks at the versions of all lists. */
const REST_MS = 1_000;

export interface CopyRequest {
  readonly source: CopyPorts['source'];
  readonly target: CopyPorts['target'];
  readonly progress: Pick<ProgressFiles, 'parts' | 'state' | 'saveState'>;
  readonly keepsExtra?: boolean;
  /** Default: all. */
  readonly tables?: readonly string[];
  readonly partsOfEach?: number;
  /** Between two rounds. */
  readonly restMs?: number;
  /** Gives up after so many rounds in a row that did not copy everything. */
  readonly triesMax?: number;
  /** Prints how old the copy is, after each round. */
  readonly printsAge?: boolean;
  /** Default: that of the system. */
  readonly clock?: Clock;
  /** Terms of the next call. Default: those of this command, by the system's clock. */
  readonly context?: CopyPorts['context'];
  readonly pace: Pace;
  readonly workers: number;
  /** Ends after a round that has copied everything. */
  readonly isOnce: boolean;
  readonly ending: AbortSignal;
  readonly print: (line: string) => void;
}

/** @returns whether the last round that ended had copied everything */
export async function copyLists(request: CopyRequest): Promise<boolean> {
  const {
    source,
    target,
    progress,
    keepsExtra = false,
    tables = FILM_TABLES.map(({ name }) => name),
    partsOfEach = PARTS,
    restMs = REST_MS,
    triesMax = Infinity,
    printsAge = false,
    clock = systemClock,
    pace,
    workers,
    isOnce,
    ending,
    print,
  } = request;
  const ports: Parameters<typeof copyRound>[0] = {
    source: copied(source),
    target,
    context: request.context ?? context,
    keepsExtra,
    clock,
    progress: progress.parts,
    turn: turnsOf(pace, clock),
    atOnce: workers,
  };
  const parts = partsOf(tables, partsOfEach);
  const ended$ = fromEvent(ending, 'abort');
  let isFirst = progress.state().coveredMs === null;
  let failed = 0;
  let isDone = false;
  for (;;) {
    // Also while the source was being opened, which can take minutes.
    if (ending.aborted) return isDone;
    const beganMs = clock.wallMs();
    let printedMs = clock.monotonicMs();
    const say = (round: CopyRound): void => {
      if (clock.monotonicMs() - printedMs < PROGRESS_MS) return;
      printedMs = clock.monotonicMs();
      print(`${round.partsDone} of ${round.parts} parts, ${textOf(round)}`);
    };
    const round = await lastValueFrom(copyRound(ports, parts, workers).pipe(tap(say), takeUntil(ended$)), { defaultValue: null });
    if (round === null || ending.aborted) return isDone;
    isDone = isComplete(round);
    if (isDone) progress.saveState({ coveredMs: beganMs });
    linesOf(round, isFirst).forEach(print);
    isFirst = false;
    // Not as a time of the day: the clocks of devices may show another one.
    if (printsAge && isDone) print(`copied: everything up to ${Math.ceil((clock.monotonicMs() - round.beganMs) / 1_000)} s ago`);
    if (isOnce && isDone) return true;
    failed = isDone ? 0 : failed + 1;
    if (failed === triesMax) return false;
    await lastValueFrom(merge(pause(clock, restMs), ended$).pipe(take(1)));
  }
}

/** Nothing if nothing has changed. */
function linesOf(round: CopyRound, isFirst: boolean): string[] {
  const isDone = isComplete(round);
  const [failure] = round.failures;
  if (failure?.error instanceof ListsGone) return [`nothing is copied: ${failure.error.message}`];
  return [
    ...(failure === undefined
      ? []
      : [`${failure.part.table} could not be read completely (${(failure.error as Error).message}): it is tried again`]),
    ...(isFirst || round.copied > 0 || !isDone ? [`${textOf(round)}${isDone ? '' : ': not everything yet'}`] : []),
    ...(round.refused === null
      ? []
      : [
          `one that was left: ${round.refused.key.table} of ${round.refused.key.row} (${(round.refused.error as Error).message})`,
        ]),
  ];
}

const textOf = ({ lists, looked, copied, items, left }: CopyRound): string =>
  `${counted(lists, 'list')}, ${looked} changed, ${copied} copied with ${counted(items, 'difference')}${left === 0 ? '' : `, ${left} left for later`}`;

/** Without the rows that are about one store. */
export const copied = <Source extends Pick<ListStore, 'list'> & TableScan>(
  source: Source,
): Pick<ListStore, 'list'> & TableScan => ({
  list: (request, call) => source.list(request, call),
  scan: (request, call) =>
    source
      .scan(request, call)
      .pipe(map((page) => ({ ...page, rows: page.rows.filter(({ row }) => isCopied({ table: request.table, row })) }))),
});
