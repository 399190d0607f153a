/**
 * Injects a script's faults into a running cluster, and records which processes were affected and when. Kills and pauses go
 * through the supervisor. Network, clock, disk and service faults go to each process's admin port, under a timeout that this class
 * renews. Operator faults (operator-faults.ts) need no access to the cluster.
 */
import { ADMIN_API, callTo, type GatewayReport, type MachineFaultRequest, type ServiceFaultRequest } from '@app/admin-api';
import { type ClusterConnection, injectFault, type ProcessRecord } from '@app/cluster-admin';
import { assert } from '@app/contracts';
import type { Absence } from '@app/history';
import { sleep, waitUntil } from '@app/runtime';
import { CommandError } from '@app/terminal';
import { machineClock as clock } from '../load/machine-clock.js';
import type { Fault } from '../script/drill-script.js';
import { ADMIN_TIMEOUT_MS, isNode, nodeNameOf, processesNamed, tryAdmin } from '../target/cluster-processes.js';
import { homeOf, peerNameOf } from '../target/regions.js';
import { type Outage, textOfOutages } from '../target/zone-recovery.js';
import { affectedBy, describeFault, faultyZonesOf, harmedBy } from './fault-effects.js';
import type { Sightings } from './fault-watch.js';
import { beginOperatorFault } from './operator-faults.js';
import { callsHitBy, serviceFaultBody } from './service-fault.js';
import type { UndoList } from './undo-list.js';
import { act, isNoResponse, type Undo } from './undo.js';

/** Times are in ms on the machine's monotonic clock. */
export interface FaultSpan {
  readonly fault: Fault;
  readonly what: string;
  /** Zones whose single-zone clients are affected. */
  readonly harmedZones: readonly string[];
  /** Zones that have a faulty process at the same time. */
  readonly faultyZones: readonly string[];
  readonly startMs: number;
  inForceMs: number;
  /** `healMs` is when the undo started, and `endMs` is when the cluster appeared healthy again. */
  healMs: number;
  endMs: number;
  /** The number of calls that a service fault delayed or failed. */
  callsHit?: number;
  /** What the drill saw while the fault lasted. Absent for the parts of a rolling restart. */
  sightings?: Sightings;
}

const FAULT_TIMEOUT_MS = 8_000;
const RENEW_MS = 2_000;
const POLL_MS = 50;
const ZONE_POLL_MS = 250;
const RECOVER_WITHIN_MS = 60_000;
/** Faults that isolate a process from its peers in at least one direction. */
const SEPARATING: ReadonlySet<Fault['kind']> = new Set<Fault['kind']>(['kill', 'stop', 'pause', 'cut', 'exec', 'external']);

interface Injected {
  readonly process: ProcessRecord;
  readonly id: string;
  readonly undo: Undo;
}

interface ActiveFault {
  readonly span: FaultSpan;
  readonly undos: readonly Undo[];
  readonly injected: readonly Injected[];
  readonly processes: readonly ProcessRecord[];
}

type Injection = Pick<ActiveFault, 'undos' | 'injected'>;

export class FaultInjector {
  readonly spans: FaultSpan[] = [];
  readonly absences: Absence[] = [];
  /** Faults after which a process did not recover. The verdict counts them as failures. */
  readonly notRecovered: string[] = [];
  /** Processes on which a fault ended early, because they restarted or the timeout was not renewed in time. */
  readonly lapsed: string[] = [];
  readonly #injected = new Set<Injected>();
  readonly #renewing: NodeJS.Timeout;
  /** Operator faults that are being undone or have ended. Each promise resolves to whether the deployment recovered. */
  readonly #recoveries = new Set<Promise<boolean>>();

  /**
   * @param connection null without admin access; check-script.ts then rejects any fault that requires it
   * @param signal stops further injection and waiting
   */
  constructor(
    private readonly connection: ClusterConnection | null,
    private readonly processes: readonly ProcessRecord[],
    private readonly undoList: UndoList,
    private readonly log: (line: string) => void,
    private readonly signal: AbortSignal,
    private readonly outages: (zone?: string) => Promise<readonly Outage[]>,
    private readonly supervise: typeof act = act,
  ) {
    this.#renewing = setInterval(() => void this.#renew(), RENEW_MS);
  }

  close(): void {
    clearInterval(this.#renewing);
  }

  private get cluster(): ClusterConnection {
    assert(this.connection !== null, 'this fault needs admin access to the cluster');
    return this.connection;
  }

  /**
   * Waits until the deployment has recovered from the operator faults that are being undone, because losing a second zone would
   * cause an outage.
   * @throws CommandError if the deployment has not recovered from one of them
   */
  async untilSafeToBegin(): Promise<void> {
    for (const recovery of this.#recoveries)
      if (!(await recovery))
        throw new CommandError(`cannot start the next step, because this fault has not ended: ${this.notRecovered.at(-1)}`);
  }

  /**
   * @param tracePrefix identifies the drill's requests, for a service fault
   * @param early ends a rolling restart after the current process
   */
  async begin(fault: Fault, tracePrefix?: string, early?: AbortSignal): Promise<ActiveFault> {
    const processes = affectedBy(fault, this.processes);
    const span = this.#startSpan(fault, describeFault(fault), processes);
    const { undos, injected } = await this.#inject(fault, processes, tracePrefix, early);
    span.inForceMs = clock.monotonicMs();
    return { span, undos, injected, processes };
  }

  /** Undoes a fault, and waits up to a minute for each affected process to recover. */
  async end({ span, undos, injected, processes }: ActiveFault): Promise<void> {
    const { fault } = span;
    const { kind } = fault;
    if (kind === 'service') span.callsHit = await callsHitBy(this.cluster, injected);
    for (const one of injected) this.#injected.delete(one);
    const recovery = this.#recover(span, async () => {
      if (kind === 'kill' || kind === 'pause' || kind === 'stop') this.#recordAbsence(processes, span.inForceMs, span.healMs);
      await this.undoList.undo(undos);
      if (kind === 'kill' || kind === 'stop' || kind === 'disk-full') await this.#untilBack(processes);
      if (kind === 'exec' || kind === 'external') {
        await sleep(1_000 * fault.recoverS, { signal: this.signal });
        await this.#untilRecovered(fault.zone);
      }
    });
    if (kind === 'exec' || kind === 'external') this.#recoveries.add(recovery);
    await recovery;
  }

  #startSpan(fault: Fault, what: string, processes: readonly ProcessRecord[]): FaultSpan {
    const times = { startMs: clock.monotonicMs(), inForceMs: NaN, healMs: NaN, endMs: NaN };
    this.spans.push({
      fault,
      what,
      harmedZones: harmedBy(fault, processes),
      faultyZones: faultyZonesOf(fault, processes),
      ...times,
    });
    this.log(what);
    return this.spans.at(-1)!;
  }

  /** Returns whether the recovery succeeded. */
  async #recover(span: FaultSpan, undoing: () => Promise<void>): Promise<boolean> {
    span.healMs = clock.monotonicMs();
    try {
      await undoing();
      this.log(`${span.what}: recovered`);
      return true;
    } catch (error) {
      this.signal.throwIfAborted();
      this.notRecovered.push(`${span.what}: ${(error as Error).message}`);
      this.log(`not recovered: ${this.notRecovered.at(-1)}`);
      return false;
    } finally {
      span.endMs = clock.monotonicMs();
    }
  }

  async #inject(
    fault: Fault,
    processes: readonly ProcessRecord[],
    tracePrefix?: string,
    early?: AbortSignal,
  ): Promise<Injection> {
    if (fault.kind === 'load') return { undos: [], injected: [] };
    if (fault.kind === 'exec' || fault.kind === 'external')
      return { undos: [await beginOperatorFault(fault, this.undoList, this.signal)], injected: [] };
    const directory = this.cluster.dataDirectory!;
    switch (fault.kind) {
      case 'service':
        return this.#apply(processes, () => serviceFaultBody(fault, tracePrefix));
      case 'kill':
      case 'stop':
      case 'pause': {
        // The timeout of this fault needs no renewal, because its clock stops too.
        const clocks =
          fault.kind === 'pause' && fault.stopsClock ? await this.#apply(processes, () => ({ pause: 'stops-clock' })) : null;
        for (const one of clocks?.injected ?? []) this.#injected.delete(one);
        const undos: Undo[] = [
          { kind: 'act', directory, action: fault.kind === 'pause' ? 'resume' : 'start', target: fault.target },
        ];
        this.undoList.add(...undos);
        await this.supervise(directory, fault.kind, fault.target);
        return { undos: [...(clocks?.undos ?? []), ...undos], injected: [] };
      }
      case 'rolling-restart':
        await this.#rollingRestart(processes, early);
        return { undos: [], injected: [] };
      case 'slow':
        return this.#apply(processes, () => ({ peer: '*', fault: { delayMs: fault.delayMs, jitterMs: fault.jitterMs } }));
      case 'clock-skew':
        return this.#apply(
          processes.filter(({ role }) => role === 'store'),
          () => ({ clockSkewMs: fault.skewMs }),
        );
      case 'disk-full': {
        const stores = processes.filter(({ role }) => role === 'store');
        return this.#apply(stores, () => ({ disk: 'full' }));
      }
      case 'cut':
      case 'lossy': {
        const inside = processes.map(({ name }) => name);
        const others = processesNamed('all', this.processes).filter(({ name }) => !inside.includes(name));
        const link = fault.kind === 'cut' ? 'hold' : { delayMs: fault.delayMs, loss: fault.loss };
        const way = fault.kind === 'cut' ? fault.way : 'both';
        const from = way === 'in' ? [] : processes;
        const to = way === 'out' ? [] : others;
        return this.#apply([...from, ...to], (sender) => ({
          peer: [...new Set((inside.includes(sender.name) ? others : processes).map((peer) => peerNameOf(peer, sender)))],
          fault: link,
        }));
      }
    }
  }

  /** Injects a fault into all processes in parallel. Skips any process that another fault has made unreachable. */
  async #apply(
    processes: readonly ProcessRecord[],
    bodyOf: (process: ProcessRecord) => MachineFaultRequest | ServiceFaultRequest,
  ): Promise<Injection> {
    const { dataDirectory: directory, admin } = this.cluster;
    // Wait for every process even if one rejects the fault, so that all undos are recorded before the drill ends.
    const results = await Promise.allSettled(
      processes.map(async (process): Promise<Injected | null> => {
        if (process.role === 'cache') return null;
        const body = { ...bodyOf(process), leaseMs: FAULT_TIMEOUT_MS };
        const id = await injectFault(this.cluster, process, body).catch((error: Error) => {
          if (!isNoResponse(error, directory)) throw new CommandError(`${process.name} rejected the fault: ${error.message}`);
          this.log(`${process.name} is unreachable: ${error.message}`);
          return null;
        });
        if (id === null) return null;
        const undo: Undo = { kind: 'lift', directory: homeOf(process)?.directory ?? directory, admin, process, id };
        this.undoList.add(undo);
        const one = { process, id, undo };
        this.#injected.add(one);
        return one;
      }),
    );
    const injected = results.flatMap((result) => {
      if (result.status === 'rejected') throw result.reason;
      return result.value ?? [];
    });
    if (injected.length === 0) throw new CommandError('could not inject the fault: no process is reachable');
    return { undos: injected.map(({ undo }) => undo), injected };
  }

  async #renew(): Promise<void> {
    const byProcess = Map.groupBy(this.#injected, ({ process }) => process);
    await Promise.all(
      [...byProcess].map(async ([process, injected]) => {
        const body = { ids: injected.map(({ id }) => id), leaseMs: FAULT_TIMEOUT_MS };
        const renewal = callTo(ADMIN_API.renewFaults, { body, timeoutMs: ADMIN_TIMEOUT_MS });
        const reply = await this.cluster.admin(process, renewal).catch(() => null);
        if (reply === null) return;
        for (const one of injected)
          if (!reply.renewed.includes(one.id) && this.#injected.delete(one)) this.lapsed.push(process.name);
      }),
    );
  }

  async #rollingRestart(processes: readonly ProcessRecord[], early?: AbortSignal): Promise<void> {
    const directory = this.cluster.dataDirectory!;
    for (const process of [
      ...processes.filter(({ role }) => role === 'store'),
      ...processes.filter(({ role }) => role === 'gateway'),
    ]) {
      this.signal.throwIfAborted();
      if (early?.aborted) return;
      const undo: Undo = { kind: 'act', directory, action: 'start', target: process.name };
      const span = this.#startSpan({ kind: 'stop', target: process.name }, `${process.name} is restarted`, [process]);
      this.undoList.add(undo);
      await this.supervise(directory, 'stop', process.name);
      span.inForceMs = clock.monotonicMs();
      await this.#recover(span, async () => {
        await this.undoList.undo([undo]);
        await this.#untilBack([process]);
      });
    }
  }

  /** @param zone undefined if the fault could have hit any zone */
  async #untilRecovered(zone: string | undefined): Promise<void> {
    const isStillFaulty = (): boolean =>
      this.spans.some(({ healMs, faultyZones }) => Number.isNaN(healMs) && (zone === undefined || faultyZones.includes(zone)));
    await waitUntil(async () => isStillFaulty() || textOfOutages(await this.outages(zone)) || true, {
      intervalMs: ZONE_POLL_MS,
      timeoutMs: RECOVER_WITHIN_MS,
      signal: this.signal,
      onTimeout: (outages) => {
        throw new Error(`${RECOVER_WITHIN_MS / 1_000} s after the undo, ${outages}`);
      },
    });
  }

  /**
   * Waits until each gateway is ready, each store node and its peers see each other as up, and the gateways use each cache.
   * Ignores isolated processes.
   */
  async #untilBack(processes: readonly ProcessRecord[]): Promise<void> {
    for (const process of processes) {
      const members = this.processes.filter(
        ({ role, region }) => region === process.region && (role === 'store' || role === 'gateway'),
      );
      if (process.role === 'gateway') {
        await this.#until(
          async () => this.#separated().has(process.name) || this.cluster.isGatewayReady(process),
          `${process.name} is ready`,
        );
        continue;
      }
      const isUp = async (other: ProcessRecord, separated: ReadonlySet<string>): Promise<boolean> => {
        if (other.role === 'gateway') {
          const state = await tryAdmin(this.cluster, other, ADMIN_API.gatewayState);
          if (state === null) return false;
          if (process.role === 'cache') return !isCacheDown(state, process);
          const name = nodeNameOf({ ...process, name: peerNameOf(process, other) });
          return state.store?.nodes.find(({ node }) => node === name)?.connection !== 'down';
        }
        const state = await tryAdmin(this.cluster, other, ADMIN_API.storeState);
        if (state === null) return false;
        if (process.role === 'cache') return true;
        if (other.name !== process.name) return state.peers?.[peerNameOf(process, other)]?.state === 'up';
        return Object.entries(state.peers ?? {}).every(([name, peer]) => peer.state === 'up' || separated.has(name));
      };
      await this.#until(async () => {
        const separated = this.#separated();
        const others = members.filter(({ name }) => !separated.has(name));
        return (
          separated.has(process.name) || (await Promise.all(others.map((other) => isUp(other, separated)))).every((up) => up)
        );
      }, `every peer sees ${process.name} up`);
    }
  }

  /** Returns the names of the processes that an active fault isolates. */
  #separated(): ReadonlySet<string> {
    const faults = this.spans.flatMap(({ fault, healMs }) => (Number.isNaN(healMs) ? [fault] : []));
    return new Set(
      faults.flatMap((fault) => (SEPARATING.has(fault.kind) ? affectedBy(fault, this.processes).map(({ name }) => name) : [])),
    );
  }

  async #until(holds: () => Promise<boolean>, what: string): Promise<void> {
    await waitUntil(holds, {
      intervalMs: POLL_MS,
      timeoutMs: RECOVER_WITHIN_MS,
      signal: this.signal,
      onTimeout: () => {
        throw new Error(`timed out after ${RECOVER_WITHIN_MS / 1_000} s while waiting until ${what}`);
      },
    });
  }

  #recordAbsence(processes: readonly ProcessRecord[], fromMs: number, toMs: number): void {
    const nodes = processes.filter(isNode).map(nodeNameOf);
    const all = this.processes.filter(isNode);
    const zones = [...new Set(processes.map(({ zone }) => zone))];
    const whole =
      zones.find((zone) => all.filter((node) => node.zone === zone).every((node) => nodes.includes(nodeNameOf(node)))) ?? null;
    this.absences.push({ zone: nodes.length === 0 ? null : whole, nodes, fromMs, toMs });
  }
}

const isCacheDown = ({ cache }: GatewayReport, { host, port }: ProcessRecord): boolean =>
  cache?.zones.some(({ nodes }) => nodes.some(({ address, circuit }) => address === `${host}:${port}` && circuit !== 'closed')) ??
  false;
