import { zoneId, type ConsoleList, type ConsoleState } from '@app/contracts';
import { SimClock } from '@app/time';
import { describe, expect, it } from 'vitest';
import type { ClusterRecord, ProcessRecord } from '@app/cluster-admin';
import { ClusterHealth } from './cluster-health.js';
import { ConsoleFeed, POLL_EVERY_MS, LIST_POLL_EVERY_MS, type Viewer } from './console-feed.js';
import { gatewayState, storeState, type StoreFigures } from './testing/sample-states.js';
import type { PolledGateway } from './process-states.js';

/** A browser that reads what it is sent while `reads` is true. */
class Browser implements Viewer {
  readonly got: { event: string; parts: Partial<ConsoleState> }[] = [];
  pings = 0;
  reads = true;
  send(event: string, data: string): boolean {
    if (event === 'ping') this.pings++;
    else this.got.push({ event, parts: JSON.parse(data) as Partial<ConsoleState> });
    return this.reads;
  }
  get events(): string[] {
    return this.got.map(({ event, parts }) => (event === 'state' ? event : Object.keys(parts).sort().join('+')));
  }
  forget(): void {
    this.got.length = 0;
  }
}

class Scene {
  readonly clock = new SimClock();
  polls = 0;
  listPolls: string[] = [];
  served = 0;
  cache: PolledGateway['cache'];
  told: StoreFigures = {};
  lists = new Map<string, ConsoleList>();
  processes = ['a1 store', 'gateway-a gateway'].map((one): ProcessRecord => {
    const [name, role] = one.split(' ') as [string, 'store' | 'gateway'];
    return {
      name,
      role,
      zone: zoneId('zone-a'),
      region: 'local',
      host: 'h',
      port: 1,
      adminPort: 2,
      dataDirectory: null,
      pid: 1,
      state: 'running',
      since: '',
      exit: null,
    };
  });
  readonly feed: ConsoleFeed;
  constructor() {
    const { clock } = this;
    this.feed = new ConsoleFeed({
      clock,
      clusterId: 'c',
      replicationFactor: 3,
      hasFaults: true,
      processes: () => this.processes,
      faultOf: () => null,
      poller: {
        shares: new Map(),
        updateRing: () => {},
        poll: async () => {
          this.polls++;
          const time = { atMs: clock.wallMs(), monotonicMs: clock.monotonicMs() };
          const record = { processes: this.processes } as unknown as ClusterRecord;
          return {
            ...time,
            health: new ClusterHealth({ record, stores: new Map(), gateways: new Map() }),
            gateways: { 'gateway-a': { ...gatewayState({ ok: this.served }), cache: this.cache } },
            stores: { a1: storeState(this.told) },
          };
        },
        list: async (user) => {
          this.listPolls.push(user);
          return this.lists.get(user) ?? { user, replicas: [] };
        },
      },
    });
  }
  /** Advances virtual time and runs the timers and promises that are due. */
  async pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= 50) {
      this.clock.advance(50);
      for (let i = 0; i < 20; i++) await Promise.resolve();
    }
  }
}

describe('the feed of the console', () => {
  it('polls only while browsers watch, and once for all of them', async () => {
    const scene = new Scene();
    await scene.pass(5_000);
    expect([scene.polls, scene.listPolls]).toEqual([0, []]);
    const leave = [new Browser(), new Browser(), new Browser()].map((browser) => scene.feed.watch(browser, 'ann'));
    await scene.pass(10 * POLL_EVERY_MS);
    expect(scene.polls).toBeGreaterThanOrEqual(10);
    expect(scene.polls).toBeLessThanOrEqual(11);
    // The list is read once when each browser connects, and then once per interval for all three.
    expect(scene.listPolls.length).toBeLessThanOrEqual(3 + (10 * POLL_EVERY_MS) / LIST_POLL_EVERY_MS);
    for (const one of leave) one();
    expect(scene.feed.viewerCount).toBe(0);
    const { polls } = scene;
    scene.listPolls = [];
    await scene.pass(5_000);
    expect([scene.polls, scene.listPolls, scene.clock.pending]).toEqual([polls, [], 0]);
  });

  it('pings every second, so that a page can tell an idle cluster from a silent server', async () => {
    const [scene, browser] = [new Scene(), new Browser()];
    scene.feed.watch(browser, null);
    await scene.pass(5_000);
    expect(browser.pings).toBe(5);
  });

  it('sends the cache when it gets nodes, and withdraws it when they are removed', async () => {
    const scene = new Scene();
    const browser = new Browser();
    scene.feed.watch(browser, null);
    for (const cache of [null, { zones: [], writeOnly: [], apps: [] }, null]) {
      scene.cache = cache;
      await scene.pass(2 * POLL_EVERY_MS);
    }
    expect(browser.got.flatMap(({ parts }) => ('cache' in parts ? [parts.cache] : []))).toEqual([{ zones: [], apps: [] }, null]);
  });

  it('sends the whole state once, then the parts that changed', async () => {
    const scene = new Scene();
    const browser = new Browser();
    scene.feed.watch(browser, null);
    expect(browser.events).toEqual(['state']);
    expect(Object.keys(browser.got[0]!.parts).sort()).toEqual([
      'circuits',
      'cluster',
      'events',
      'list',
      'nodes',
      'processes',
      'verdict',
      'zones',
    ]);
    expect(browser.got[0]!.parts.cluster).toMatchObject({ faults: true });
    await scene.pass(100);
    expect(browser.events).toEqual(['state', 'cluster+nodes+processes+verdict+zones']);
    browser.forget();
    scene.served = 30;
    await scene.pass(POLL_EVERY_MS);
    expect(browser.events).toEqual(['zones']);
    expect(browser.got[0]!.parts.zones![0]!.sample).toMatchObject({
      requestsPerSecond: expect.closeTo(30, -1),
      errorsPerSecond: 0,
    });
    browser.forget();
    scene.told = { hintsWaiting: 3 };
    scene.processes = scene.processes.map((one) => ({ ...one, state: 'paused' }));
    scene.feed.processesChanged();
    await scene.pass(POLL_EVERY_MS);
    expect(browser.events).toEqual(['processes+zones', 'events', 'nodes+verdict+zones']);
    expect(browser.got[1]!.parts.events!.at(-1)).toMatchObject({
      id: 1,
      kind: 'repair',
      zone: 'zone-a',
      text: 'a1 stores hints for nodes that are down',
    });
  });

  it('sends each browser the list that it watches, and only when it changes', async () => {
    const scene = new Scene();
    const [ann, bob] = [new Browser(), new Browser()];
    scene.feed.watch(ann, 'ann');
    scene.feed.watch(bob, 'bob');
    await scene.pass(500);
    for (const browser of [ann, bob]) browser.forget();
    scene.lists.set('ann', { user: 'ann', replicas: [{ node: 'a1', zone: 'zone-a', row: null }] });
    await scene.pass(2 * LIST_POLL_EVERY_MS);
    expect(ann.got.filter(({ parts }) => parts.list !== undefined)).toEqual([
      { event: 'changed', parts: { list: scene.lists.get('ann') } },
    ]);
    expect(bob.got.filter(({ parts }) => parts.list !== undefined)).toEqual([]);
    // A browser that joins later receives the list immediately.
    const late = new Browser();
    scene.feed.watch(late, 'ann');
    expect(late.got[0]!.parts.list).toEqual(scene.lists.get('ann'));
  });

  it('keeps no backlog for a browser that does not read: it gets the whole state when it has caught up', async () => {
    const scene = new Scene();
    const browser = new Browser();
    scene.feed.watch(browser, null);
    await scene.pass(100);
    browser.reads = false;
    scene.feed.addEvent('action', null, 'the last event it gets');
    browser.forget();
    for (let i = 0; i < 1_000; i++) scene.feed.addEvent('action', null, `${i}`);
    expect(browser.got).toEqual([]);
    browser.reads = true;
    scene.feed.caughtUp(browser);
    expect(browser.events).toEqual(['state']);
    expect(browser.got[0]!.parts.events!.map(({ text }) => text)).toEqual(Array.from({ length: 100 }, (_, i) => `${900 + i}`));
    // The browser has missed nothing since then, so there is nothing to send.
    scene.feed.caughtUp(browser);
    expect(browser.got).toHaveLength(1);
  });

  it('does not keep sending the state to a slow browser that has missed nothing', async () => {
    const scene = new Scene();
    const browser = new Browser();
    browser.reads = false;
    scene.feed.watch(browser, null);
    expect(browser.got).toHaveLength(1);
    scene.feed.caughtUp(browser);
    expect(browser.got).toHaveLength(1);
  });
});
