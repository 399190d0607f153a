/** What `status` says about a membership change in progress. */
import type { MembersState } from './member-admin.js';

export function changeLines({ next, history, change }: Pick<MembersState, 'next' | 'history' | 'change'>): string[] {
  if (next === null) return [];
  const progress = `in progress: ${history.at(-1)?.what}`;
  if (change == null || change.waitingFor.length === 0) return [progress];
  const { waitingFor, estimatedLeftMs, isStuck, runningForMs } = change;
  const estimate = estimatedLeftMs === null ? 'no estimate yet' : `about ${secondsOf(estimatedLeftMs)} s left`;
  const time = `${secondsOf(runningForMs)} s so far, ${isStuck ? 'stuck' : estimate}`;
  return [
    progress,
    `fault tolerance is reduced until the rows have reached ${waitingFor.join(', ')} (${time}): do not stop another store node`,
  ];
}

const secondsOf = (durationMs: number): number => Math.ceil(durationMs / 1_000);
