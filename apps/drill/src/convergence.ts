/** Waits until the replicas of the test users' lists are equal. */
import { unlessAborted, waitUntil } from '@app/runtime';
import { divergentLists } from './judge/divergence.js';
import type { Evidence } from './judge/evidence.js';
import type { ListsByGateway } from './load/generator-calls.js';
import { machineClock as clock } from './load/machine-clock.js';
import type { ListCopies } from './target/list-copies.js';

const CONVERGE_WITHIN_MS = 45_000;
const CONVERGE_POLL_MS = 500;

/**
 * Nothing writes any more, so copies that are equal are not read again. Each list takes a call to every store node, and a large
 * cluster would rarely respond to all of those in time.
 */
export function converged(
  copiesBefore: readonly ListCopies[],
  readLists: () => Promise<readonly ListsByGateway[]>,
  readCopies: (users: readonly string[]) => Promise<readonly ListCopies[]>,
  signal: AbortSignal,
): Promise<Pick<Evidence, 'lists' | 'copies' | 'convergedAfterMs'>> {
  const startMs = clock.monotonicMs();
  const latest = new Map<string, ListCopies>();
  let unequal = copiesBefore.map(({ user }) => user);
  const check = async () => {
    // Reading many lists can outlast the timeout, so give up only after a round that started after the timeout.
    const isLast = clock.monotonicMs() - startMs > CONVERGE_WITHIN_MS;
    const [lists, read] = await unlessAborted(Promise.all([readLists(), unequal.length > 0 ? readCopies(unequal) : []]), signal);
    const tookMs = clock.monotonicMs() - startMs;
    for (const ofUser of read) latest.set(ofUser.user, ofUser);
    const copies = [...latest.values()];
    const divergent = divergentLists({ lists, copies, copiesBefore });
    if (divergent.size === 0) return { lists, copies, convergedAfterMs: tookMs };
    unequal = [...latest.keys()].filter((user) => divergent.has(user));
    return isLast && { lists, copies, convergedAfterMs: null };
  };
  return waitUntil(check, { intervalMs: CONVERGE_POLL_MS, signal });
}
