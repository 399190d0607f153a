import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { STORED_TABLES } from '@app/contracts';
import { startNode } from '../server/start-node.js';
import { addOf, favorites } from '../testing/operations.js';
import { PagePrefetcher } from './page-prefetcher.js';

function scene() {
  const state = { nowMs: 0, faults: 0, running: [] as { keys: number[]; done: () => void }[], loaded: [] as number[] };
  const prefetcher = new PagePrefetcher({
    touch: (keys, done) => void state.running.push({ keys: keys.map(([key]) => key!), done }),
    majorFaults: () => state.faults,
    monotonicMs: () => state.nowMs,
  });
  const ask = (key: number) => prefetcher.prefetch([Uint8Array.of(key)], () => void state.loaded.push(key));
  return { state, prefetcher, ask };
}

it.each([
  ['a slow disk, and stays on while the faults last', 10, 20, [true, true, true, false]],
  ['many faults on a fast disk', 0.2, 500, [true, true, true, false]],
  ['neither a few faults on a fast disk', 0.2, 20, [false, false, false, false]],
  ['nor slow reads that hardly fault', 100, 2, [false, false, false, false]],
])('is needed for %s', (_, readMs, perSecond, expected) => {
  const { state, prefetcher } = scene();
  const after = (ms: number, faults: number) => ((state.nowMs += ms), (state.faults += faults), prefetcher.isNeeded());
  for (let read = 0; read < perSecond; read++) prefetcher.readTook(readMs);
  expect([after(1_000, perSecond), after(20_000, 20 * perSecond), after(9_000, 0), after(1_000, 0)]).toEqual(expected);
});

it('is not needed because of one long pause', () => {
  const { state, prefetcher } = scene();
  for (const ms of [0.2, 0.2, 60, 0.2, 0.2]) prefetcher.readTook(ms);
  Object.assign(state, { nowMs: 1_000, faults: 5 });
  expect(prefetcher.isNeeded()).toBe(false);
});

it('uses two threads, sends waiting requests together, and forgets cancelled ones', () => {
  const { state, ask } = scene();
  const cancels = [0, 1, 2, 3, 4].map(ask);
  expect(state.running).toHaveLength(2);
  for (const index of [1, 3]) cancels[index]!();
  for (const { done } of state.running) done();
  expect(state.running.map(({ keys }) => keys)).toEqual([[0], [1], [2, 4]]);
  expect(state.loaded).toEqual([0, 2, 4]);
});

it('a node delays only the requests for a cold row, and reads and writes it correctly', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'triptych-cold-'));
  const { node, engine, context, stop } = await startNode({ zone: 'a', directory, tables: STORED_TABLES });
  onTestFinished(() => stop().then(() => rmSync(directory, { recursive: true })));
  vi.spyOn(engine.prefetcher!, 'isNeeded').mockReturnValue(true);
  const prefetch = vi.spyOn(engine.prefetcher!, 'prefetch');
  const list = async (user: string) =>
    (await firstValueFrom(node.list({ ...favorites(user), limit: 5 }, context()))).items.length;
  const { delta } = await firstValueFrom(node.prepare({ ...favorites('ann'), item: 'x', operation: addOf() }, context()));
  await firstValueFrom(node.commit({ ...favorites('ann'), delta: delta! }, context()));
  expect(prefetch).toHaveBeenCalledOnce();

  prefetch.mockReturnValueOnce(() => {});
  const cold = list('bob');
  expect(await Promise.race([cold, list('ann')])).toBe(1);
  prefetch.mock.lastCall![1]();
  expect(await cold).toBe(0);
  await expect(list('\ud800')).rejects.toMatchObject({ code: 'REQUEST_INVALID' });
  // The table is replaced while other threads read it.
  const purge = { outcome: null as unknown };
  engine.purge!((outcome) => (purge.outcome = outcome));
  for (let user = 0; purge.outcome === null; user += 2) await Promise.all([list(`u${user}`), list(`u${user + 1}`)]);
  expect([typeof purge.outcome, await list('ann')]).toEqual(['number', 1]);
});
