/** Counts the calls of one agent in virtual time, against store nodes that respond, refuse connections, or time out. */
import { describe, expect, it } from 'vitest';
import type { AdminCall } from '@app/admin-api';
import { SeededRandom, SimClock } from '@app/time';
import { type AdminClient, type AdminTarget, NoResponse } from '../admin-client.js';
import type { AgentOptions } from '../agent-options.js';
import { ClusterState } from '../cluster-state.js';
import { neighborsOf } from '../neighbors.js';
import { change } from '../state-keys.js';
import { StatePulls } from './state-pulls.js';
import { StatePushes } from './state-pushes.js';

const nameOf = (index: number): string => `n${String(index).padStart(2, '0')}`;
const addressOf = (adminPort: number) => ({ host: 'sim', port: 1, adminPort });
const GATEWAY_PORT = 1_000;

function scene(nodes: number, gateways = 0) {
  const clock = new SimClock();
  const state = new ClusterState({}, clock);
  const register = (name: string, role: 'store' | 'gateway', port: number): void =>
    void state.set(change(`process/${name}`, { role, zone: 'a', key: name, address: addressOf(port) }));
  for (let index = 0; index < nodes; index++) register(nameOf(index), 'store', index);
  for (let index = 0; index < gateways; index++) register(`gateway-${index}`, 'gateway', GATEWAY_PORT + index);
  const called: number[] = [];
  const peers = { reply: {}, conduct: (_port: number): 'responds' | 'refuses' | 'hangs' => 'responds' };
  const call = ({ port }: AdminTarget, { timeoutMs, patience = 1 }: AdminCall): Promise<object> => {
    called.push(port);
    const conduct = peers.conduct(port);
    if (conduct === 'responds') return Promise.resolve(peers.reply);
    if (conduct === 'refuses') return Promise.reject(new NoResponse('refused', 'unsent'));
    return new Promise((_, reject) =>
      clock.after(patience * timeoutMs, () => reject(new NoResponse('timed out', 'unsent', true))),
    );
  };
  const seeds = Array.from({ length: nodes }, (_, port) => ({ host: 'sim', port }));
  const options = { name: nameOf(0), role: 'store', address: addressOf(0), seeds } as unknown as AgentOptions;
  const client = { call } as unknown as AdminClient;
  const context = { options, state, client, log: { info() {}, warn() {} }, clock, random: new SeededRandom(1) };
  const sync = new StatePulls(context);
  /** Returns the ports that were called. */
  const run = async (seconds: number, step = (): Promise<void> => sync.pullFromNext()): Promise<number[]> => {
    for (let second = 0; second < seconds; second++) {
      void step();
      await new Promise((resolve) => setImmediate(resolve));
      clock.advance(1_000);
    }
    return called.splice(0);
  };
  return { sync, pushes: new StatePushes(context), peers, run, clock };
}

describe.each([7, 48])('an agent among %i store nodes', (nodes) => {
  const pullSeconds = nodes === 48 ? 5 : 1;

  it('needs connections to only six of them', async () => {
    expect(new Set(await scene(nodes).run(120)).size).toBe(6);
  });

  it('pulls every second while the state changes, and less often in a large cluster while it does not', async () => {
    const { peers, run } = scene(nodes);
    await run(1);
    expect(await run(60)).toHaveLength(60 / pullSeconds);
    peers.reply = { entries: {} };
    expect(await run(60)).toHaveLength(60);
  });

  it('makes no more calls when they fail, and fewer when they are slow', async () => {
    const { peers, run } = scene(nodes);
    await run(1);
    const usual = (await run(60)).length;
    peers.conduct = (port) => (port % 3 === 1 ? 'refuses' : 'responds');
    expect((await run(60)).length).toBeLessThanOrEqual(usual);
    peers.conduct = () => 'hangs';
    expect((await run(120)).length).toBeLessThan(100);
  });

  it('is cut off when it loses most of them, but not when it loses a third', async () => {
    const { sync, peers, run } = scene(nodes);
    const isCutOffWith = async (reachable: number): Promise<boolean> => {
      peers.conduct = (port) => (port < reachable * nodes ? 'responds' : 'refuses');
      await run(8 * pullSeconds);
      return sync.isCutOff;
    };
    await run(1);
    expect([await isCutOffWith(2 / 3), await isCutOffWith(1 / 3), await isCutOffWith(1)]).toEqual([false, true, false]);
  });

  it('finds the only one that responds', async () => {
    const { sync, peers, run } = scene(nodes);
    peers.conduct = (port) => (port === nodes - 1 ? 'responds' : 'refuses');
    await run(60);
    expect(sync.hasSynced).toBe(true);
  });

  it('polls only its successor while it is idle, and finds the others again if that one fails', async () => {
    const { peers, run, clock } = scene(nodes);
    await run(1);
    Object.assign(clock, { activity: { isIdle: true, note() {} } });
    expect(new Set(await run(10))).toEqual(new Set([1]));
    peers.conduct = (port) => (port === 1 ? 'refuses' : 'responds');
    await run(10);
    peers.conduct = () => 'responds';
    expect((await run(10)).at(-1)).toBe(1);
  });

  it('pushes an unchanged state to a gateway only once', async () => {
    const { pushes, run } = scene(nodes, nodes);
    const pushed = await run(120, () => pushes.pushToNextGateway());
    expect(pushed.length).toBeGreaterThan(0);
    expect(pushed.length).toBeLessThanOrEqual(12);
    expect(pushed).toEqual([...new Set(pushed)]);
  });
});

it('an agent that starts among 48 slow store nodes makes fewer than ten calls in a minute', async () => {
  const { peers, run } = scene(48);
  peers.conduct = () => 'hangs';
  expect((await run(60)).length).toBeLessThan(10);
});

it('the first neighbors of all nodes form one ring', () => {
  for (const length of [2, 3, 7, 8, 48]) {
    const nodes = Array.from({ length }, (_, index) => ({ name: nameOf(index) }));
    expect(nodes.map(({ name }) => neighborsOf(name, nodes)[0])).toEqual([...nodes.slice(1), nodes[0]]);
  }
});
