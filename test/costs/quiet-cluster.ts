/**
 * Counts the timers and messages of a cluster that is active, but has no requests to serve. Each host has a simulated store node and a
 * complete gateway, which reaches the nodes over the wire protocol. All of them run in virtual time.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { INestApplication } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { onTestFinished, vi } from 'vitest';
import * as agents from '@app/cluster-agent';
import { STORED_TABLES } from '@app/contracts';
import { processIdentity } from '@app/store';
import { TestCluster } from '@app/store/testing';
import { Activity, type Cancel, type Clock, SeededRandom, systemClock, systemRandom, TICK_MS } from '@app/time';
import * as wire from '@app/wire';
import { GatewayModule } from '../../apps/gateway/src/gateway.module.js';
import { ENVIRONMENT, start } from '../../apps/gateway/src/testing/create-test-gateway.js';
import { ProcessModule } from '../../libs/nest/src/process/process.module.js';
import { NodeMessages } from '../../libs/store/src/server/node-messages.js';
import { ProcessClock } from '../../libs/store/src/testing/process-clock.js';
import { FrameLink } from '../../libs/wire/src/frame-link.js';
import { SimWireNetwork } from '../../libs/wire/src/testing/sim-wire-network.js';
import { BACKGROUND } from './growing-cluster.js';
import { Traffic } from './traffic.js';

/** Rates per host and minute, by name. */
export type QuietCosts = Readonly<Record<string, number>>;

const ZONES = ['a', 'b', 'c'];
const SETTLE_SECONDS = 40;
const COUNTED_SECONDS = 60;

class QuietCluster {
  readonly #counts = new Map<string, number>();
  readonly #cluster: TestCluster;
  readonly #activities = new Set<Activity>();
  readonly #random = new SeededRandom(7);
  readonly #networks = new Map<string, SimWireNetwork>();
  readonly #directory = mkdtempSync(path.join(tmpdir(), 'triptych-quiet-'));

  constructor(private readonly hosts: number) {
    onTestFinished(() => {
      vi.restoreAllMocks();
      rmSync(this.#directory, { recursive: true });
    });
    this.#countNodeTimers();
    this.#cluster = new TestCluster({ seed: 3, zones: ZONES, nodesPerZone: hosts / ZONES.length, mayIdle: true });
    this.#cluster.advance(TICK_MS - (this.#cluster.clock.monotonicMs() % TICK_MS));
    for (const name of this.#cluster.nodes) this.#serve(name);
    this.#replaceSystem();
  }

  async measure(): Promise<QuietCosts> {
    const intervals = vi.spyOn(globalThis, 'setInterval');
    const gateways: INestApplication[] = [];
    for (const name of this.#cluster.nodes) gateways.push(await this.#startGateway(name));
    await this.#run(SETTLE_SECONDS);
    const traffic = new Traffic(this.#cluster);
    this.#counts.clear();
    await this.#run(COUNTED_SECONDS);
    for (const [mechanism, kinds] of Object.entries(BACKGROUND))
      this.#count(`node: ${mechanism}`, traffic.of(kinds).messages / 2);
    this.#count('intervals that bypass the clock', intervals.mock.calls.length);
    const counts = [...this.#counts].filter(([, count]) => count > 0).sort(([a], [b]) => a.localeCompare(b));
    await this.#close(gateways);
    return Object.fromEntries(counts.map(([name, count]) => [name, Math.round((10 * count) / this.hosts) / 10]));
  }

  /** A request every second keeps each process active. growth.spec.ts counts the cost of the requests themselves. */
  async #run(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      for (const activity of this.#activities) activity.note();
      this.#cluster.advance(1_000);
      await new Promise(setImmediate);
    }
  }

  async #close(gateways: readonly INestApplication[]): Promise<void> {
    const state = { isClosed: false };
    const closing = Promise.all(gateways.map((gateway) => gateway.close())).finally(() => (state.isClosed = true));
    while (!state.isClosed) await this.#run(1);
    await closing;
  }

  #count(name: string, count = 1): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + count);
  }

  /** All processes have their ticks at the same times here. A timer at any other time costs its process a wake-up. */
  #counted(role: string, task: () => void): () => void {
    return () => {
      const offsetMs = (this.#cluster.clock.monotonicMs() + 0.001) % TICK_MS;
      this.#count(`${role}: timers ${offsetMs < 0.002 ? 'on' : 'between'} ticks`);
      task();
    };
  }

  #countNodeTimers(): void {
    const { prototype } = ProcessClock;
    const after = Reflect.get(prototype, 'after');
    const counted = (clock: ProcessClock, task: () => void): (() => void) => {
      if (clock.activity) this.#activities.add(clock.activity);
      return () => (this.#cluster ? this.#counted('node', task)() : task());
    };
    prototype.after = function (this: ProcessClock, delayMs, task): Cancel {
      return after.call(this, delayMs, counted(this, task));
    };
    onTestFinished(() => void (prototype.after = after));
  }

  /** Serves a node's messages, without quotas. */
  #serve(name: string): void {
    const cluster = this.#cluster;
    const network = new SimWireNetwork(cluster.clock, this.#random);
    this.#networks.set(name, network);
    const server = new wire.WireServer({
      identity: processIdentity({ clusterId: cluster.clusterId, name, role: 'store', tables: STORED_TABLES }),
      network,
      clock: new ProcessClock(cluster.clock, true),
      report: () => this.#count('wire: problems'),
    });
    server.expectPeers(this.hosts - 1);
    const unlimited = { admit: (...call: unknown[]) => (call.at(-1) as () => never)(), servedPeer() {} };
    new NodeMessages(cluster.node(name), unlimited, null as never).serveDirectly(server);
    server.listen({ host: name, port: 1 }).subscribe();
  }

  /** The gateways share the system clock, so they also share its record of activity. */
  #replaceSystem(): void {
    const { clock: sim } = this.#cluster;
    const before = [{ ...systemClock }, { ...systemRandom }] as const;
    const clock: Clock = {
      wallMs: () => sim.wallMs(),
      monotonicMs: () => sim.monotonicMs(),
      after: (delayMs, task) => sim.after(delayMs, this.#counted('gateway', task)),
    };
    const activity = new Activity(clock);
    activity.start();
    this.#activities.add(activity);
    Object.assign(systemClock, clock, { activity });
    Object.assign(systemRandom, { fraction: () => this.#random.fraction() });
    onTestFinished(() => {
      Object.assign(systemClock, before[0]);
      Object.assign(systemRandom, before[1]);
    });
    vi.spyOn(agents, 'serveAdmin').mockResolvedValue({ port: 1, close: async () => {} } as never);
    vi.spyOn(wire, 'tcpNetwork').mockReturnValue({
      connect: (address, events) => this.#networks.get(address.host)!.connect(address, events),
      listen: () => ({ close() {} }),
      defer: (task) => void sim.after(0, task),
    });
    this.#countFrames();
  }

  #countFrames(): void {
    const { prototype } = FrameLink;
    const [ping, sendRequest] = [Reflect.get(prototype, 'ping'), Reflect.get(prototype, 'sendRequest')];
    const count = (name: string): void => this.#count(name);
    prototype.ping = function (this: FrameLink): void {
      count('wire: pings');
      ping.call(this);
    };
    prototype.sendRequest = function (this: FrameLink, ...request): number {
      const { name } = request[3].principal;
      count(`gateway: ${request[1]}${name.startsWith('gateway-') ? '' : ` for ${name}`}`);
      return sendRequest.apply(this, request);
    };
    onTestFinished(() => void Object.assign(prototype, { ping, sendRequest }));
  }

  async #startGateway(node: string): Promise<INestApplication> {
    const cluster = this.#cluster;
    const secretFile = path.join(this.#directory, 'secret');
    writeFileSync(secretFile, 'ab'.repeat(32), { mode: 0o600 });
    const environment = {
      ...ENVIRONMENT,
      TRIPTYCH_NODE_ID: `gateway-${node}`,
      TRIPTYCH_ZONE: cluster.memberOf(node).zone,
      TRIPTYCH_CLUSTER_ID: cluster.clusterId,
      TRIPTYCH_MEMBERS: JSON.stringify(cluster.ring.members),
      TRIPTYCH_SEEDS: `${node}:1`,
      TRIPTYCH_SECRET_FILE: secretFile,
      TRIPTYCH_ADMIN_TOKEN_FILE: secretFile,
      TRIPTYCH_WARM_UP: 'off',
    };
    const app = await start(
      Test.createTestingModule({ imports: [ProcessModule.around(GatewayModule.forRoot({ environment }))] }),
    );
    // Starts the partition probe.
    app.getHttpServer().emit('listening');
    return app;
  }
}

/** @param hosts a multiple of three */
export const quietCostsOf = (hosts: number): Promise<QuietCosts> => new QuietCluster(hosts).measure();
