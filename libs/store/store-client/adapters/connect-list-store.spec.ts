import CircuitBreaker from 'opossum';
import { lastValueFrom, of } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { type Achieved, type CallContext, nodeId, PATTERNS, type RingMember, zoneId } from '@app/contracts';
import { COMMIT, LIST, PREPARE, processIdentity } from '@app/store';
import { type Clock, SeededRandom, SimClock, systemClock, systemRandom } from '@app/time';
import { LinkFaults, tcpNetwork, WireServer, type WireNetwork } from '@app/wire';
import { SimWireNetwork } from '../../../wire/src/testing/sim-wire-network.js';
import type { WriteRequest } from '@app/list-store';
import { defaultListStorePolicy } from '../list-store-policy.js';
import { PLAIN } from '../testing/scripted-transport.js';
import { MemoryRows } from '@app/list-store/testing';
import { connectListStore } from './connect-list-store.js';

const ADD: WriteRequest = {
  table: 'favorites',
  row: 'user-7',
  item: 'film-1',
  level: 'QUORUM',
  operation: { kind: 'add', value: Uint8Array.of(1) },
};
const PAGE = { table: 'favorites', row: 'user-7', limit: 10, level: 'QUORUM' } as const;

/** Three wire servers that share one set of rows, and report themselves as the ring's members. */
class Nodes {
  readonly servers: WireServer[] = [];
  readonly members: RingMember[] = [];

  constructor(clock: Clock, network: WireNetwork, host: string, clusterId = 'test') {
    const rows = new MemoryRows({ maxItems: 100, wallMs: () => clock.wallMs() });
    for (const [name, zone] of [
      ['a1', 'zone-a'],
      ['b1', 'zone-b'],
      ['c1', 'zone-c'],
    ] as const) {
      const achieved: Achieved = {
        level: 'QUORUM',
        node: nodeId(name),
        zone: zoneId(zone),
        replicas: [nodeId(name)],
        zones: [zoneId(zone)],
        replicationFactor: 3,
        ...PLAIN,
      };
      const server = new WireServer({
        identity: processIdentity({ clusterId, name, role: 'store' }),
        network,
        clock,
        report: () => {},
      })
        .handle(PATTERNS.ring, () => of({ clusterId, epoch: 1, replicationFactor: 3, members: this.members }))
        .handle(
          PATTERNS.prepare,
          (request) => of({ ...rows.prepare(PREPARE.decodeRequest(request)), achieved }),
          PREPARE.encodeReply,
        )
        .handle(
          PATTERNS.list,
          (bytes) => {
            const request = LIST.decodeRequest(bytes);
            return of({ ...rows.list(request), seen: rows.seenAfter(request), achieved });
          },
          LIST.encodeReply,
        )
        .handle(
          PATTERNS.commit,
          (request) => {
            const write = COMMIT.decodeRequest(request);
            rows.apply(write, write.delta);
            return of({ achieved, seen: new Uint8Array(0) });
          },
          COMMIT.encodeReply,
        );
      this.servers.push(server);
      server
        .listen({ host, port: 0 })
        .subscribe((port) => this.members.push({ node: nodeId(name), zone: zoneId(zone), region: 'r', host, port, weight: 1 }));
    }
  }

  /** The addresses without node names, as they appear in a configuration. */
  get seeds(): { host: string; port: number }[] {
    return this.members.map(({ host, port }) => ({ host, port }));
  }
}

function simulated() {
  const clock = new SimClock();
  const network = new SimWireNetwork(clock, new SeededRandom(1));
  const nodes = new Nodes(clock, network, 'sim');
  clock.advance(1);
  const connect = (over = {}) =>
    connectListStore({
      seeds: nodes.seeds,
      clusterId: 'test',
      nodeName: 'gateway-a',
      zone: zoneId('zone-a'),
      clock,
      network,
      random: new SeededRandom(2),
      ...over,
    });
  return { clock, network, nodes, connect };
}

const contextOf = (clock: Clock): CallContext => ({
  deadlineMs: clock.monotonicMs() + 2_000,
  traceId: 't',
  priority: 'read',
  principal: { kind: 'device', name: 'user-7' },
});

describe('a list store in the process of a store node', () => {
  function beside(over = {}) {
    const { clock, nodes, connect } = simulated();
    const [local] = nodes.servers as [WireServer];
    const connection = connect({ localNode: local, seeds: nodes.seeds.slice(1), ...over });
    clock.advance(20);
    const add = (): unknown[] => {
      const coordinators: unknown[] = [];
      connection.store.write(ADD, contextOf(clock)).subscribe(({ achieved }) => coordinators.push(achieved.node));
      clock.advance(50);
      return coordinators;
    };
    return { local, connection, add };
  }

  it('calls that node without a connection, and uses another node while it drains', () => {
    const { local, connection, add } = beside();
    expect([add(), local.connections]).toEqual([['a1'], 0]);
    expect(connection.state().nodes[0]).toMatchObject({ node: 'a1', connection: 'up' });
    local.drain(1_000).subscribe();
    expect(add()).toEqual([expect.stringMatching(/^[bc]1$/)]);
  });

  it('uses a connection if faults can be injected', () => {
    const { local, add } = beside({ faults: new LinkFaults() });
    expect([add(), local.connections]).toEqual([['a1'], 1]);
  });
});

describe('a connected list store', () => {
  it('is ready when it knows the ring, writes and reads over the wire, and leaves nothing when closed', () => {
    const { clock, network, connect } = simulated();
    const connection = connect();
    expect([connection.ready(), connection.obstacle()?.code]).toEqual([false, 'STORE_QUORUM_UNAVAILABLE']);
    clock.advance(20);
    expect([connection.ready(), connection.obstacle(), connection.state().epoch]).toEqual([true, null, 1]);
    const heard: unknown[] = [];
    connection.store.write(ADD, contextOf(clock)).subscribe(({ item }) => heard.push(item!.item));
    clock.advance(20);
    connection.store.list(PAGE, contextOf(clock)).subscribe(({ items }) => heard.push(items.map(({ item }) => item)));
    clock.advance(20);
    expect(heard).toEqual(['film-1', ['film-1']]);
    expect(connection.state().nodes).toMatchObject([
      { node: 'a1', zone: 'zone-a', connection: 'up', late: false },
      { node: 'b1', connection: 'idle' },
      { node: 'c1', connection: 'idle' },
    ]);
    expect(connection.state().attempts).toMatchObject({ requests: 3, attempts: 3 });
    expect(connection.state().circuits.map(({ circuit }) => circuit)).toContain('store-write/a1');
    connection.close();
    clock.advance(5_000);
    expect([network.connections, clock.pending]).toEqual([0, 0]);
  });

  it('answers from another zone when its own one dies, even the request in flight', () => {
    const { clock, nodes, connect } = simulated();
    const connection = connect();
    clock.advance(20);
    connection.store.list(PAGE, contextOf(clock)).subscribe();
    clock.advance(20);
    const zones: string[] = [];
    connection.store.list(PAGE, contextOf(clock)).subscribe(({ achieved }) => zones.push(achieved.zone!));
    nodes.servers[0]!.close();
    clock.advance(100);
    expect(zones).toHaveLength(1);
    expect(zones[0]).not.toBe('zone-a');
    expect(connection.state().nodes[0]!.connection).toBe('down');
    expect(connection.ready()).toBe(true);
    nodes.servers.forEach((server) => server.close());
    for (let turn = 0; turn < 10; turn++) {
      connection.store.list(PAGE, contextOf(clock)).subscribe({ error: () => {} });
      clock.advance(1_000);
    }
    expect([connection.ready(), connection.obstacle()?.message]).toEqual([false, 'no store node is reachable']);
    connection.close();
  });

  it('connects to a seed that is no member only while no member answers', () => {
    const { clock, network, nodes, connect } = simulated();
    const seed = { host: 'sim', port: 9 };
    const dialled: number[] = [];
    const dial = network.connect.bind(network);
    network.connect = (address, events) => (dialled.push(address.port), dial(address, events));
    const connection = connect({ seeds: [...nodes.seeds, seed] });
    clock.advance(20);
    expect(dialled).not.toContain(seed.port);
    network.refusing = true;
    network.killAll();
    clock.advance(20_000);
    expect(dialled).toContain(seed.port);
    network.refusing = false;
    clock.advance(20_000);
    dialled.length = 0;
    clock.advance(60_000);
    expect([connection.ready(), connection.state().ringFailure, dialled.includes(seed.port)]).toEqual([true, null, false]);
    connection.close();
  });

  it('ignores the ring of another cluster', () => {
    const { clock, connect } = simulated();
    const connection = connect({ clusterId: 'another' });
    clock.advance(10_000);
    expect(connection.ready()).toBe(false);
    expect(connection.state().ringFailure).toMatch(/another cluster/);
    connection.close();
  });

  it('uses real sockets and the system’s clock by default', async () => {
    const nodes = new Nodes(systemClock, tcpNetwork(), '127.0.0.1');
    await expect.poll(() => nodes.members.length).toBe(3);
    const connection = connectListStore({
      seeds: nodes.seeds,
      clusterId: 'test',
      nodeName: `gateway-${systemRandom.fraction()}`,
      zone: zoneId('zone-b'),
    });
    await expect.poll(() => connection.ready()).toBe(true);
    await lastValueFrom(connection.store.write(ADD, contextOf(systemClock)));
    const { items, achieved } = await lastValueFrom(connection.store.list(PAGE, contextOf(systemClock)));
    expect([items.map(({ item }) => item), achieved.zone]).toEqual([['film-1'], 'zone-b']);
    connection.close();
    nodes.servers.forEach((server) => server.close());
    await expect.poll(() => nodes.servers.every(({ connections }) => connections === 0)).toBe(true);
  });

  it('shuts down the opossum breakers of a node that leaves the ring, and the others when it is closed', async () => {
    const shutdown = vi.spyOn(CircuitBreaker.prototype, 'shutdown');
    const shutDown = (): string[] => shutdown.mock.contexts.map((breaker) => (breaker as CircuitBreaker).name);
    const nodes = new Nodes(systemClock, tcpNetwork(), '127.0.0.1');
    onTestFinished(() => {
      shutdown.mockRestore();
      nodes.servers.forEach((server) => server.close());
    });
    await expect.poll(() => nodes.members.length).toBe(3);
    const policy = { ...defaultListStorePolicy, ring: { ...defaultListStorePolicy.ring, refreshMs: 20 } };
    const connection = connectListStore({
      seeds: nodes.seeds,
      clusterId: 'test',
      nodeName: 'app',
      zone: zoneId('zone-b'),
      policy,
    });
    await expect.poll(() => connection.ready()).toBe(true);
    const circuitsAfterRead = async (): Promise<string[]> => {
      await lastValueFrom(connection.store.list(PAGE, contextOf(systemClock)));
      return connection.state().circuits.map(({ circuit }) => circuit);
    };
    expect(await circuitsAfterRead()).toContain('store-read/b1');

    nodes.members.splice(0, 3, ...nodes.members.filter(({ node }) => node !== 'b1'));
    await expect.poll(shutDown, { timeout: 10_000 }).toEqual(['store-read/b1']);
    const remaining = await circuitsAfterRead();
    connection.close();
    expect(remaining).not.toEqual([]);
    expect(shutDown()).toEqual(['store-read/b1', ...remaining]);
  });
});
