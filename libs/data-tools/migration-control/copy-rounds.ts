/** Copies lists in rounds. The first round is the backfill, and each later round copies the lists that have changed since. */
import { pause } from '@app/circuit';
import { type CopyCounts, type CopyPorts, copyRound, type CopyRound, isComplete, type TablePart } from '@app/migration';
import { lastUnlessAborted } from '@app/runtime';
import { counted } from '@app/terminal';
import { type Observable, tap } from 'rxjs';
import { type JobPorts, pacedPorts, withoutLocalRows } from './job.js';
import { ListsGone } from './lists-gone.js';

export interface CopyJob extends Pick<CopyPorts, 'source' | 'target' | 'checkpoints' | 'copyList'> {
  readonly parts: readonly TablePart[];
  /** The pause between two rounds, which limits the load: every round scans the whole source. */
  readonly pauseMs: number;
}

export interface RoundPorts extends JobPorts {
  /** Describes the counts of a round, except `left`. The default wording suits a migration. */
  readonly describe?: (counts: CopyCounts) => string;
  /** Returns the number of lists in the source. Without it, progress is measured in parts. */
  readonly listCount?: () => number;
}

/** Prints and yields each finished round, until the caller leaves the loop or the signal is aborted. */
export function copyRounds({ parts, pauseMs, ...job }: CopyJob, ports: RoundPorts): AsyncGenerator<CopyRound> {
  const copyPorts = { ...job, ...pacedPorts(ports), source: withoutLocalRows(job.source) };
  return repeatRound(copyRound(copyPorts, parts, ports.pace.workers), pauseMs, ports);
}

/** Like `copyRounds`, for any copy. Each subscription to `round$` is one round. */
export async function* repeatRound(
  round$: Observable<CopyRound>,
  pauseMs: number,
  { clock, output, signal, describe = describeCopy, listCount }: RoundPorts,
): AsyncGenerator<CopyRound> {
  const countsText = (counts: CopyCounts): string =>
    `${describe(counts)}${counts.left === 0 ? '' : `, ${counts.left} left for later`}`;
  for (let isFirst = true; ; isFirst = false) {
    const progress = output.progress({ label: 'copying lists', unit: listCount ? 'lists' : 'parts' });
    const show = (round: CopyRound): void =>
      progress.update({
        done: listCount ? round.lists : round.partsDone,
        total: listCount?.() ?? round.parts,
        detail: countsText(round),
      });
    const shown$ = round$.pipe(tap(show));
    const round = await lastUnlessAborted(shown$, signal).finally(progress.end);
    if (round === null) return;
    const hasNews = round.copied + round.erased + round.withheld > 0;
    if (isFirst || hasNews || !isComplete(round)) roundLines(round, countsText(round)).forEach(output.print);
    yield round;
    await lastUnlessAborted(pause(clock, pauseMs), signal);
  }
}

function roundLines(round: CopyRound, counts: string): string[] {
  const { failedParts, failedList } = round;
  const [failedPart] = failedParts;
  if (failedPart?.error instanceof ListsGone) return [`copying is paused: ${failedPart.error.message}`];
  return [
    failedPart && `could not read all of ${failedPart.part.table}: ${(failedPart.error as Error).message}`,
    `${counts}${isComplete(round) ? '' : '; the copy is incomplete'}`,
    failedList && `could not copy the ${failedList.key.table} of ${failedList.key.row}: ${(failedList.error as Error).message}`,
  ].filter((line) => typeof line === 'string');
}

const describeCopy = ({ lists, changed, copied, items }: CopyCounts): string =>
  `${counted(lists, 'list')}, ${changed} changed, ${copied} copied with ${counted(items, 'difference')}`;
