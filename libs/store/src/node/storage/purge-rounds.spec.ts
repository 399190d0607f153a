import { describe, expect, it } from 'vitest';
import { PURGE_WITHIN_MS } from '@app/contracts';
import { SimClock } from '@app/time';
import { testCluster } from '../../testing/test-cluster.js';
import { type PurgeHistory, PurgeRounds } from './purge-rounds.js';

const HOUR_MS = 3_600_000;

/** A node whose engine, like the real one, trims its files up to the previous purge. */
function quietNode(stagger = 1) {
  const node = { clock: new SimClock(), skewMs: 0, failure: null as Error | null, history: null as PurgeHistory | null };
  const engine = {
    durableLsn: 0,
    trimmedLsn: 0,
    purge(settled: (outcome: number | Error) => void): void {
      if (node.failure !== null) return settled(node.failure);
      this.trimmedLsn = this.durableLsn++;
      settled(this.durableLsn);
    },
  };
  const start = (): PurgeRounds =>
    new PurgeRounds({
      engine,
      clock: node.clock.at(() => node.skewMs),
      discardHints: (done) => done(),
      history: node.history,
      save: (history) => void (node.history = history),
      stagger,
    });
  return Object.assign(node, { engine, start });
}

describe('the purges of a node', () => {
  it.each([0, 1])(
    'keep the limit with at most three rounds a week, although the node restarts every hour (stagger %d)',
    (stagger) => {
      const { clock, engine, start } = quietNode(stagger);
      const startMs = clock.wallMs();
      for (let hour = 0; hour < 4 * 7 * 24; hour++) {
        const purges = start();
        clock.advance(HOUR_MS);
        const { purgedBeforeMs, isOverdue } = purges.state();
        expect([clock.wallMs() - (purgedBeforeMs ?? startMs) < PURGE_WITHIN_MS, isOverdue]).toEqual([true, false]);
        purges.stop();
      }
      expect(engine.durableLsn).toBeLessThanOrEqual(12);
    },
  );

  it('become overdue while they fail, and then catch up', () => {
    const node = quietNode();
    const purges = node.start();
    node.failure = new Error('no room');
    node.clock.advance(PURGE_WITHIN_MS + HOUR_MS);
    expect(purges.state()).toMatchObject({ purgedBeforeMs: null, isOverdue: true, failure: 'no room' });
    node.failure = null;
    node.clock.advance(16 * HOUR_MS);
    expect(purges.state()).toMatchObject({ isOverdue: false, failure: null });
  });

  it('follow a shorter limit at once', () => {
    const { clock, start } = quietNode();
    const purges = start();
    clock.advance(HOUR_MS);
    const changedAtMs = clock.wallMs();
    purges.setLimit(10_000);
    clock.advance(10_000);
    expect(purges.state().purgedBeforeMs).toBeGreaterThanOrEqual(changedAtMs);
  });

  it('neither trust nor wait for the rounds of a clock that was ahead', () => {
    const node = quietNode();
    node.skewMs = 365 * 24 * HOUR_MS;
    const purges = node.start();
    node.clock.advance(PURGE_WITHIN_MS);
    node.skewMs = 0;
    expect(purges.state().purgedBeforeMs).toBeNull();
    node.clock.advance(PURGE_WITHIN_MS);
    expect(purges.state()).toMatchObject({ purgedBeforeMs: expect.any(Number), isOverdue: false });
  });
});

it('a purge discards the hints for removed items, and repair delivers their effect', () => {
  const cluster = testCluster();
  cluster.add('ann', 'old', { via: 'a1' });
  cluster.advance(100);
  cluster.crash('c1');
  for (const film of ['erased', 'kept']) cluster.add('ann', film, { via: 'a1' });
  for (const film of ['erased', 'old']) cluster.remove('ann', film, { via: 'a1' });
  cluster.advance(5_000);
  const waiting = (): number => cluster.node('a1').stats().hints.waitingCount;
  expect(waiting()).toBe(4);
  let isDone = false;
  cluster.node('a1').discardObsoleteHints(() => (isDone = true));
  cluster.clock.runUntil(() => isDone, 10_000);
  expect([isDone, waiting()]).toEqual([true, 1]);
  cluster.start('c1');
  cluster.advance(60_000);
  expect([cluster.locally('c1', 'ann'), waiting()]).toEqual([['kept'], 0]);
});
