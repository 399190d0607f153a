import { serviceContext, TriptychError } from '@app/contracts';
import { MemoryListStore } from '@app/list-store/testing';
import { KEY_IDS_ROW } from '@app/migration';
import { SeededRandom, SimClock } from '@app/time';
import type { Subscription } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { SecretCheck } from './secret-check.js';

function scene() {
  const clock = new SimClock();
  const random = new SeededRandom(1);
  const store = new MemoryListStore(clock);
  const running = new Map<string, { readonly check: SecretCheck; readonly checking: Subscription }>();
  const kill = (gateway: string): void => {
    running.get(gateway)?.checking.unsubscribe();
    running.delete(gateway);
  };
  const start = (gateway: string, ...keys: (string | string[])[]): void => {
    kill(gateway);
    const check = new SecretCheck({ gateway, keyIds: () => keys.flat(), store: () => store, clock, random });
    running.set(gateway, { check, checking: check.run().subscribe() });
  };
  /** Advances the clock by `seconds`, and returns every problem that any gateway reported during that time. */
  const reportedWithin = (seconds: number): string[] => {
    const reported = new Set<string>();
    for (let step = 0; step < 4 * seconds; step++) {
      clock.advance(250);
      for (const [gateway, { check }] of running) {
        for (const { detail } of check.problems()) reported.add(`${gateway}: ${detail}`);
      }
    }
    return [...reported].sort();
  };
  const recordCount = (): number | undefined => {
    let count: number | undefined;
    store
      .list({ ...KEY_IDS_ROW, limit: 500, level: 'QUORUM' }, serviceContext('test', Infinity))
      .subscribe(({ items }) => (count = items.length));
    return count;
  };
  return { store, start, kill, reportedWithin, recordCount, writes: vi.spyOn(store, 'write') };
}

describe('the secret check', () => {
  it('reports a gateway with another key at every gateway, until its file is corrected', () => {
    const { start, reportedWithin } = scene();
    start('a', 'k1');
    start('b', 'k1');
    reportedWithin(60);
    start('c', 'k2');
    const expected = ['a: c', 'b: c', 'c: a', 'c: b'].map((pair) =>
      expect.stringContaining(`${pair} has a different secret file`),
    );
    expect(reportedWithin(10)).toEqual(expected);
    reportedWithin(600);
    expect(reportedWithin(1)).toEqual(expected);
    start('c', 'k1');
    reportedWithin(2);
    expect(reportedWithin(60)).toEqual([]);
  });

  it('reports a rotation that skips its first step, and says whose tokens are rejected', () => {
    const { start, reportedWithin } = scene();
    start('a', 'old');
    start('b', 'new', 'old');
    expect(reportedWithin(10)).toEqual([
      'a: b has a different secret file: this gateway rejects the tokens of b (key ids here: old; there: new old)',
      'b: a has a different secret file: a rejects the tokens of this gateway (key ids here: new old; there: old)',
    ]);
  });

  it.each(['keep their names', 'get new names'])('reports nothing during a key rotation of gateways that %s', (naming) => {
    const { start, kill, reportedWithin } = scene();
    const nameOf = (zone: string, step: number): string => (naming === 'keep their names' ? zone : `${zone}-${step}`);
    for (const [step, keyIds] of [['old'], ['old', 'new'], ['new', 'old'], ['new']].entries()) {
      for (const zone of ['a', 'b', 'c']) {
        kill(nameOf(zone, step - 1));
        start(nameOf(zone, step), ...keyIds);
        expect(reportedWithin(7)).toEqual([]);
      }
    }
    expect(reportedWithin(60)).toEqual([]);
  });

  it('forgets a gateway that was killed, and then writes nothing more', () => {
    const { start, kill, reportedWithin, writes } = scene();
    start('a', 'k1');
    start('b', 'k2');
    expect(reportedWithin(10)).toHaveLength(2);
    kill('b');
    reportedWithin(20);
    writes.mockClear();
    start('a', 'k1');
    expect(reportedWithin(60)).toEqual([]);
    expect(writes).not.toHaveBeenCalled();
  });

  it('reads a settled row twice a minute, and writes once a second while the keys differ', () => {
    const { store, start, reportedWithin, writes } = scene();
    start('a', 'k1');
    start('b', 'k1');
    reportedWithin(10);
    const reads = vi.spyOn(store, 'list');
    reportedWithin(60);
    expect(reads).toHaveBeenCalledTimes(2 * 2);
    start('b', 'k2');
    writes.mockClear();
    reportedWithin(10);
    expect(writes).toHaveBeenCalledTimes(2 * 10);
  });

  it('records a change of its own keys within five seconds', () => {
    const { start, reportedWithin } = scene();
    const keyIds = ['k1'];
    start('a', 'k1');
    start('b', keyIds);
    reportedWithin(10);
    keyIds[0] = 'k2';
    expect(reportedWithin(7)).toHaveLength(2);
  });

  it('continues after failures of the store', () => {
    const { store, start, reportedWithin } = scene();
    store.failNext(...Array.from({ length: 9 }, () => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few')));
    start('a', 'k1');
    start('b', 'k2');
    expect(reportedWithin(20)).toHaveLength(2);
  });

  it('reads eight records and writes none, however many gateways there are', () => {
    const { start, reportedWithin, recordCount, writes } = scene();
    for (let number = 0; number < 210; number++) start(`gateway-${number}`, 'k1');
    writes.mockClear();
    expect([reportedWithin(6), recordCount(), writes.mock.calls.length]).toEqual([[], 8, 0]);
  });

  it('reports another key at the gateways without a record too, and then removes their records again', () => {
    const { start, kill, reportedWithin, recordCount } = scene();
    for (let number = 0; number < 12; number++) start(`gateway-${number}`, 'k1');
    reportedWithin(10);
    start('odd', 'k2');
    expect(reportedWithin(10)).toHaveLength(2 * 12);
    kill('odd');
    reportedWithin(30);
    expect([reportedWithin(10), recordCount()]).toEqual([[], 8]);
  });

  it('still works after a thousand gateways have come and gone', () => {
    const { start, kill, reportedWithin } = scene();
    for (let number = 0; number < 1_000; number++) {
      start(`pod-${number}`, 'k1');
      kill(`pod-${number}`);
    }
    start('a', 'k1');
    start('b', 'k2');
    expect(reportedWithin(10)).toHaveLength(2);
  });
});
