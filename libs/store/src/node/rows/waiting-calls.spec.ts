import { describe, expect, it } from 'vitest';
import { WAIT_MAX_MS, WAIT_ROWS_MAX, type WaitRequest } from '@app/contracts';
import { addOf, favorites } from '../../testing/operations.js';
import { testCluster } from '../../testing/test-cluster.js';
import { trustedCaller, type WaitingCaller } from './waiting-calls.js';

function scene(users: readonly string[] = ['ann']) {
  const cluster = testCluster();
  const node = cluster.node('a1');
  const unknown = { waitMs: 0, epoch: 0, rows: users.map((user) => ({ ...favorites(user), digest: null })), journals: [] };
  const { epoch, digests } = cluster.run(node.wait(unknown));
  const rows = unknown.rows.map((row, at) => ({ ...row, digest: digests[at]! }));
  const wait = (caller?: WaitingCaller, changes: Partial<WaitRequest> = {}) =>
    cluster.begin(node.wait({ waitMs: WAIT_MAX_MS, epoch, rows, journals: [], ...changes }, caller));
  return { cluster, node, digests, wait };
}

it('returns when a named row changes, or at once if it has changed since the last reply', () => {
  const { cluster, digests, wait } = scene(['ann', 'bob']);
  const call = wait();
  cluster.add('cy', 'a');
  cluster.advance(1_000);
  expect(call.state).toBe('waiting');
  cluster.add('bob', 'a', { level: 'ALL' });
  cluster.advance(1);
  expect(call.result.digests.map((digest, at) => digest === digests[at])).toEqual([true, false]);
  expect(wait().result.digests).toEqual(call.result.digests);
});

it('returns the same state when its time is over', () => {
  const { cluster, digests, wait } = scene();
  const call = wait(undefined, { waitMs: 5_000 });
  cluster.advance(4_999);
  expect(call.state).toBe('waiting');
  cluster.advance(2);
  expect(call.result.digests).toEqual(digests);
});

it('serves a connection at most five times a second, even if it cancels its calls', () => {
  const { cluster, wait } = scene();
  for (const waitMs of [0, WAIT_MAX_MS]) {
    let reads = 0;
    const caller = { ...trustedCaller(), mayWaitForRow: () => ++reads > 0 };
    for (let atMs = 0; atMs < 1_000; atMs += 10) {
      const call = wait(caller, { waitMs });
      cluster.advance(10);
      call.cancel();
    }
    expect(reads).toBeOneOf([5, 6]);
  }
});

it('limits the calls of a connection, the size of a call, and the size of all calls', () => {
  const { wait } = scene(Array.from({ length: WAIT_ROWS_MAX }, (_, at) => `user-${at}`));
  const caller = trustedCaller();
  const calls = Array.from({ length: 5 }, () => wait(caller));
  expect(calls.map(({ error }) => error?.code)).toEqual([undefined, undefined, undefined, undefined, 'WATCH_LIMIT']);
  const rows = Array.from({ length: WAIT_ROWS_MAX + 1 }, () => ({ ...favorites('ann'), digest: null }));
  expect(wait(undefined, { rows }).error?.code).toBe('REQUEST_INVALID');
  expect(Array.from({ length: 200 }, () => wait()).at(-1)!.error?.code).toBe('WATCH_LIMIT');
  calls[0]!.cancel();
  expect(wait().state).toBe('waiting');
});

describe('an application with many connections', () => {
  const crowded = () => scene(Array.from({ length: WAIT_ROWS_MAX }, (_, at) => `user-${at}`));
  const connectionOf = (application: string): WaitingCaller => ({ ...trustedCaller(), application });

  it('takes no room from gateways or other applications', () => {
    const { cluster, wait } = crowded();
    const calls = Array.from({ length: 200 }, () => {
      cluster.advance(100);
      return wait(connectionOf('shop'));
    });
    expect(calls.at(-1)!.error?.code).toBe('WATCH_LIMIT');
    expect([wait().state, wait(connectionOf('cart')).state]).toEqual(['waiting', 'waiting']);
    calls[0]!.cancel();
    expect(wait(connectionOf('shop')).state).toBe('waiting');
  });

  it('cannot make the node read more rows by opening more of them', () => {
    const { cluster, wait } = crowded();
    let reads = 0;
    for (let atMs = 0; atMs < 2_000; atMs += 10) {
      wait({ ...connectionOf('shop'), mayWaitForRow: () => ++reads < 0 }, { waitMs: 0 });
      cluster.advance(10);
    }
    expect(reads).toBeGreaterThan(60_000);
    expect(reads).toBeLessThan(70_000);
  });
});

it('tells nothing about a row for which the caller may not wait, not even when it changes', () => {
  const { cluster, wait } = scene();
  const caller = () => ({ ...trustedCaller(), mayWaitForRow: () => false });
  expect(wait(caller()).result.digests).toEqual([null]);
  const call = wait(caller(), { rows: [{ ...favorites('ann'), digest: null }] });
  cluster.add('ann', 'a', { level: 'ALL' });
  cluster.advance(1_000);
  expect(call.state).toBe('waiting');
});

it('lets requests be served between the returns of many calls', () => {
  const { cluster, wait } = scene();
  const calls = Array.from({ length: 300 }, () => wait());
  const prepared = cluster.prepare('ann', 'a', addOf());
  cluster.advance(50);
  const { delta } = prepared.result;
  const returned = (): number => calls.filter(({ state }) => state === 'done').length;
  cluster.commit('ann', delta!);
  cluster.clock.runUntil(() => returned() > 0, 1_000);
  expect(returned()).toBeLessThan(50);
  cluster.advance(20);
  expect(new Set(calls.map(({ result }) => result.woken))).toEqual(new Set([300]));
});

it('fails its calls when the node drains', () => {
  const { node, wait } = scene();
  const call = wait();
  node.endWatches();
  expect([call.error?.code, wait().error?.code]).toEqual(['STORE_DRAINING', 'STORE_DRAINING']);
});
