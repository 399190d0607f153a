/** The worst case of an abandoned write: every step takes as long as the budget allows. Zone a is the faulty one. */
import { NEVER } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { type CallContext, type CommitRequest, PATTERNS } from '@app/contracts';
import { addOf, favorites, testCluster } from '@app/store/testing';
import { clientOf } from './testing/client-of-cluster.js';

const SETTLED_MS = 2_000;
const SLOW_LINK = { latencyMs: [240, 240], loss: 0, duplication: 0 } as const;

/** Returns the healthy replicas that hold the write 2 s after it was abandoned, and much later. */
function holdersAfter(commitDelayMs: number): [string[], string[]] {
  const cluster = testCluster();
  const { store, transport, clock } = clientOf(cluster);
  const call = transport.call.bind(transport);
  let commit: [CommitRequest, CallContext] | undefined;
  vi.spyOn(transport, 'call').mockImplementation((to, pattern, payload, context) => {
    if (pattern !== PATTERNS.commit) return call(to, pattern, payload, context);
    commit = [payload as CommitRequest, context];
    return NEVER;
  });
  const write = store.write({ ...favorites('ann'), item: 'x', operation: addOf() }, cluster.context(SETTLED_MS)).subscribe();
  clock.runUntil(() => commit !== undefined, 100);
  write.unsubscribe();

  clock.after(commitDelayMs, () => {
    cluster.network.degrade('a1', 'b1', SLOW_LINK);
    cluster.network.degrade('b1', 'c1', SLOW_LINK);
    cluster.network.cut('a1', 'c1');
    cluster.network.cut('b1', 'a1');
    cluster.begin(cluster.node('a1').commit(...commit!));
  });
  const holders = () => ['b1', 'c1'].filter((name) => cluster.locally(name, 'ann').includes('x'));
  cluster.advance(SETTLED_MS);
  const inTime = holders();
  cluster.heal();
  cluster.advance(10_000);
  return [inTime, holders()];
}

it('[C10] an abandoned write is on both healthy replicas within 2 s or on neither for good, if each message takes 240 ms', () => {
  const counts = [0, 1_000, 1_245, 1_255, 1_400, 1_495, 1_505].map((commitDelayMs) => {
    const [inTime, later] = holdersAfter(commitDelayMs);
    expect(inTime, `a COMMIT that is ${commitDelayMs} ms late`).toEqual(later);
    return inTime.length;
  });
  expect(counts).toEqual([2, 2, 2, 0, 0, 0, 0]);
});
