/**
 * What each engine keeps of its promises when machines fail: the rows of the table in docs/reference/engines.md. Both are three real nodes, in three zones,
 * with the settings that new clusters have.
 */
import type { CallContext, Operation } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { systemClock } from '@app/time';
import { lastValueFrom } from 'rxjs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { concurrently } from '../../support/local-cluster.js';
import { patientCall } from '../../support/patient-requests.js';
import { strictCall } from '../../support/strict-requests.js';

export interface Engine {
  readonly store: ListStore;
  /** Ends the node of the last zone, or all nodes at once by SIGKILL. */
  kill(which: 'last' | 'all'): Promise<void>;
  /** Starts the last node, or after the death of all the other two, which are a quorum. Settles once lists can be read. */
  start(which: 'last' | 'others'): Promise<void>;
  /** Lets time pass for tombstones, where there are any. */
  forgetRemovals(): Promise<void>;
  end(): Promise<void>;
}

const context = (timeoutMs = 5_000): CallContext => ({
  deadlineMs: systemClock.monotonicMs() + timeoutMs,
  traceId: 'engines',
  priority: 'write',
  principal: { kind: 'service', name: 'test' },
});
const ADD: Operation = { kind: 'add', value: Uint8Array.of(1) };
const listOf = (row: string) => ({ table: 'favorites', row }) as const;
const write = (store: ListStore, row: string, item: string, operation: Operation = ADD, level: 'QUORUM' | 'ALL' = 'QUORUM') =>
  lastValueFrom(store.write({ ...listOf(row), item, operation, level }, context()));
const films = async (store: ListStore, row: string, level: 'QUORUM' | 'ALL' = 'QUORUM') =>
  (await lastValueFrom(store.list({ ...listOf(row), limit: 500, level }, context()))).items.map(({ item }) => item);

/** Returns the first result of a call that does not fail. Nodes that have just started can exceed any deadline. */
const patiently = <Result>(call: () => Promise<Result>): Promise<Result> => patientCall(call, 120_000);

export async function untilReadable(store: ListStore, started: 'last' | 'others'): Promise<void> {
  await patiently(() => films(store, 'nobody', started === 'last' ? 'ALL' : 'QUORUM'));
}

/** Declares the tests. They run in order, on one cluster. */
export function testPromises(open: () => Promise<Engine>, isCassandra: boolean): void {
  let engine: Engine;
  beforeAll(async () => {
    engine = await open();
  }, 300_000);
  afterAll(async () => engine?.end());

  it('lists are read and written while a zone is dead', async () => {
    // The next test needs the last node to have these films.
    for (const film of ['kept', 'removed']) await patiently(() => write(engine.store, 'ann', film, ADD, 'ALL'));
    await engine.kill('last');
    await strictCall(() => write(engine.store, 'ann', 'added'));
    await strictCall(() => write(engine.store, 'ann', 'removed', { kind: 'remove' }));
    expect(await strictCall(() => films(engine.store, 'ann'))).toEqual(['kept', 'added']);
  });

  it(`a film that was removed ${isCassandra ? 'comes back' : 'stays away'} when a node returns after the tombstones expired, if there are any`, async () => {
    await engine.forgetRemovals();
    await engine.start('last');
    expect((await patiently(() => films(engine.store, 'ann', 'ALL'))).includes('removed')).toBe(isCassandra);
  });

  it('every acknowledged add is kept when all nodes are killed at once', async () => {
    const acknowledged: string[] = [];
    const kills: Promise<void>[] = [];
    const names = Array.from({ length: 2_000 }, (_, at) => `film-${at}`);
    await concurrently(names, 16, async (film) => {
      if (kills.length > 0) return;
      await write(engine.store, `user-${film}`, film).then(
        () => acknowledged.push(film),
        () => {},
      );
      if (acknowledged.length >= 400 && kills.length === 0) kills.push(engine.kill('all'));
    });
    await Promise.all(kills);
    await engine.start('others');
    const lost: string[] = [];
    await concurrently(acknowledged, 8, async (film) => {
      if ((await patiently(() => films(engine.store, `user-${film}`))).length === 0) lost.push(film);
    });
    expect(acknowledged.length).toBeGreaterThanOrEqual(400);
    expect(lost).toEqual([]);
  });
}
