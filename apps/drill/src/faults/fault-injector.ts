/**
 * Injects a script's faults into a running cluster, and records which processes were affected and when. Kills and pauses go
 * through the supervisor. Network, clock and disk faults go to each process's admin port, under a lease that this class renews.
 */
import { type ClusterConnection, injectFault, type ProcessRecord } from '@app/cluster-admin';
import type { Absence } from '@app/history';
import { CommandError } from '@app/terminal';
import { machineClock as clock } from '../load/machine-clock.js';
import type { Fault } from '../script/drill-script.js';
import { isNode, isUnreachable, nodeNameOf, processesNamed, tryAdmin, urlOf } from '../target/cluster-processes.js';
import type { UndoList } from './undo-list.js';
import { act, type Undo } from './undo.js';

/** Times are in ms on the machine's monotonic clock. */
export interface FaultSpan {
  readonly fault: Fault;
  readonly what: string;
  /** Zones whose single-zone clients are affected. */
  readonly harmedZones: readonly string[];
  readonly startMs: number;
  inForceMs: number;
  /** `healMs` is when the undo started, and `endMs` is when the cluster appeared healthy again. */
  healMs: number;
  endMs: number;
}

const LEASE_MS = 8_000;
const RENEW_MS = 2_000;
const POLL_MS = 50;
const RECOVER_WITHIN_MS = 60_000;
/** Faults that isolate a process from its peers in at least one direction. */
const SEPARATING: ReadonlySet<Fault['kind']> = new Set<Fault['kind']>(['kill', 'stop', 'pause', 'cut']);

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
  /** Processes on which a fault ended early, because they restarted or the lease was not renewed in time. */
  readonly lapsed: string[] = [];
  readonly #injected = new Set<Injected>();
  readonly #renewing: NodeJS.Timeout;

  /** @param signal stops further injection and waiting */
  constructor(
    private readonly cluster: ClusterConnection,
    private readonly processes: readonly ProcessRecord[],
    private readonly undoList: UndoList,
    private readonly log: (line: string) => void,
    private readonly signal: AbortSignal,
    private readonly supervise: typeof act = act,
  ) {
    this.#renewing = setInterval(() => void this.#renew(), RENEW_MS);
  }

  close(): void {
    clearInterval(this.#renewing);
  }

  async begin(fault: Fault): Promise<ActiveFault> {
    const processes = fault.kind === 'load' ? [] : processesNamed(fault.target, this.processes);
    const span = this.#startSpan(fault, describeFault(fault), processes);
    const { undos, injected } = await this.#inject(fault, processes);
    span.inForceMs = clock.monotonicMs();
    return { span, undos, injected, processes };
  }

  /** Undoes a fault, and waits up to a minute for each affected process to recover. */
  end({ span, undos, injected, processes }: ActiveFault): Promise<void> {
    const { kind } = span.fault;
    for (const one of injected) this.#injected.delete(one);
    return this.#recover(span, async () => {
      if (kind === 'kill' || kind === 'pause' || kind === 'stop') this.#recordAbsence(processes, span.inForceMs, span.healMs);
      if (kind === 'disk-full') await this.#recoverDisks(undos, processes);
      else await this.undoList.undo(undos);
      if (kind === 'kill' || kind === 'stop' || kind === 'disk-full') await this.#untilBack(processes);
    });
  }

  #startSpan(fault: Fault, what: string, processes: readonly ProcessRecord[]): FaultSpan {
    const times = { startMs: clock.monotonicMs(), inForceMs: NaN, healMs: NaN, endMs: NaN };
    this.spans.push({ fault, what, harmedZones: harmedBy(fault, processes), ...times });
    this.log(what);
    return this.spans.at(-1)!;
  }

  async #recover(span: FaultSpan, undoing: () => Promise<void>): Promise<void> {
    span.healMs = clock.monotonicMs();
    try {
      await undoing();
      this.log(`${span.what}: recovered`);
    } catch (error) {
      this.signal.throwIfAborted();
      this.notRecovered.push(`${span.what}: ${(error as Error).message}`);
      this.log(`not recovered: ${this.notRecovered.at(-1)}`);
    }
    span.endMs = clock.monotonicMs();
  }

  async #inject(fault: Fault, processes: readonly ProcessRecord[]): Promise<Injection> {
    const directory = this.cluster.dataDirectory!;
    switch (fault.kind) {
      case 'load':
        return { undos: [], injected: [] };
      case 'kill':
      case 'stop':
      case 'pause': {
        const undos: Undo[] = [
          { kind: 'act', directory, action: fault.kind === 'pause' ? 'resume' : 'start', target: fault.target },
        ];
        this.undoList.add(...undos);
        await this.supervise(directory, fault.kind, fault.target);
        return { undos, injected: [] };
      }
      case 'rolling-restart':
        await this.#rollingRestart(processes);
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
        const starts: Undo[] = stores.map(({ name }) => ({ kind: 'act', directory, action: 'start', target: name }));
        this.undoList.add(...starts);
        const { undos, injected } = await this.#apply(stores, () => ({ disk: 'full' }));
        return { undos: [...starts, ...undos], injected };
      }
      case 'cut':
      case 'lossy': {
        const inside = processes.map(({ name }) => name);
        const others = processesNamed('all', this.processes).filter(({ name }) => !inside.includes(name));
        const link = fault.kind === 'cut' ? 'hold' : { delayMs: fault.delayMs, loss: fault.loss };
        const way = fault.kind === 'cut' ? fault.way : 'both';
        const from = way === 'in' ? [] : processes;
        const to = way === 'out' ? [] : others;
        return this.#apply([...from, ...to], ({ name }) => ({
          peer: inside.includes(name) ? others.map((other) => other.name) : inside,
          fault: link,
        }));
      }
    }
  }

  /** Injects a fault into all processes in parallel. Skips any process that another fault has made unreachable. */
  async #apply(processes: readonly ProcessRecord[], bodyOf: (process: ProcessRecord) => object): Promise<Injection> {
    const directory = this.cluster.dataDirectory!;
    const answers = await Promise.all(
      processes.map(async (process): Promise<Injected | null> => {
        const body = { ...bodyOf(process), leaseMs: LEASE_MS };
        const id = await injectFault(this.cluster, process, body).catch((error: Error) => {
          if (!isUnreachable(error)) throw new CommandError(`${process.name} rejected the fault: ${error.message}`);
          this.log(`${process.name} is unreachable: ${error.message}`);
          return null;
        });
        if (id === null) return null;
        const undo: Undo = { kind: 'lift', directory, process, id };
        this.undoList.add(undo);
        const one = { process, id, undo };
        this.#injected.add(one);
        return one;
      }),
    );
    const injected = answers.filter((one) => one !== null);
    if (injected.length === 0) throw new CommandError('could not inject the fault: no process is reachable');
    return { undos: injected.map(({ undo }) => undo), injected };
  }

  async #renew(): Promise<void> {
    const byProcess = Map.groupBy(this.#injected, ({ process }) => process);
    await Promise.all(
      [...byProcess].map(async ([process, injected]) => {
        const body = { ids: injected.map(({ id }) => id), leaseMs: LEASE_MS };
        const lease = await tryAdmin<{ renewed: string[] }>(this.cluster, process, 'faults/lease', { method: 'PUT', body });
        if (lease === null) return;
        for (const one of injected)
          if (!lease.renewed.includes(one.id) && this.#injected.delete(one)) this.lapsed.push(process.name);
      }),
    );
  }

  async #rollingRestart(processes: readonly ProcessRecord[]): Promise<void> {
    const directory = this.cluster.dataDirectory!;
    for (const process of [
      ...processes.filter(({ role }) => role === 'store'),
      ...processes.filter(({ role }) => role === 'gateway'),
    ]) {
      this.signal.throwIfAborted();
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

  /** A node whose write failed on a full disk exits once space is available. This restarts it, as a service manager would. */
  async #recoverDisks(undos: readonly Undo[], stores: readonly ProcessRecord[]): Promise<void> {
    const states = await Promise.all(stores.map((store) => tryAdmin<AdminState>(this.cluster, store, 'state')));
    const failed = stores.filter((_, index) => states[index]?.storage?.state === 'failed');
    const lifts = undos.filter(({ kind }) => kind === 'lift');
    await this.undoList.undo(lifts);
    for (const { name } of failed) {
      await this.#until(
        async () => (await this.cluster.status()).processes.find((one) => one.name === name)?.state === 'exited',
        `${name} exits to recover its storage`,
      );
    }
    await this.undoList.undo(undos.filter((undo) => !lifts.includes(undo)));
  }

  /** Waits until each gateway is ready, and each store node and its peers see each other as up. Ignores isolated processes. */
  async #untilBack(processes: readonly ProcessRecord[]): Promise<void> {
    const members = this.processes.filter(({ role }) => role === 'store' || role === 'gateway');
    for (const process of processes) {
      if (process.role === 'gateway') {
        await this.#until(
          async () =>
            this.#separated().has(process.name) ||
            (await fetch(`${urlOf(process)}/health/ready`, { signal: AbortSignal.timeout(1_000) }).catch(() => null))?.status ===
              200,
          `${process.name} is ready`,
        );
        continue;
      }
      const isUp = async (other: ProcessRecord, separated: ReadonlySet<string>): Promise<boolean> => {
        const state = await tryAdmin<AdminState>(this.cluster, other, 'state');
        if (state === null) return false;
        if (other.role === 'gateway')
          return state.store?.nodes?.find(({ node }) => node === nodeNameOf(process))?.connection !== 'down';
        if (other.name !== process.name) return state.peers?.[process.name]?.state === 'up';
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
      faults.flatMap((fault) =>
        fault.kind !== 'load' && SEPARATING.has(fault.kind)
          ? processesNamed(fault.target, this.processes).map(({ name }) => name)
          : [],
      ),
    );
  }

  async #until(holds: () => Promise<boolean>, what: string): Promise<void> {
    const deadlineMs = clock.monotonicMs() + RECOVER_WITHIN_MS;
    while (!(await holds())) {
      this.signal.throwIfAborted();
      if (clock.monotonicMs() > deadlineMs)
        throw new Error(`timed out after ${RECOVER_WITHIN_MS / 1_000} s while waiting until ${what}`);
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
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

interface AdminState {
  readonly storage?: { readonly state?: string };
  readonly peers?: Readonly<Record<string, { readonly state: string }>>;
  readonly store?: { readonly nodes?: readonly { readonly node: string; readonly connection: string }[] };
}

/** Returns the zones whose gateway is dead, paused, slow or cut off. A lost store node does not affect a zone's clients. */
function harmedBy(fault: Fault, processes: readonly ProcessRecord[]): string[] {
  if (fault.kind === 'load' || fault.kind === 'disk-full' || fault.kind === 'clock-skew' || fault.kind === 'rolling-restart')
    return [];
  return [...new Set(processes.filter(({ role }) => role === 'gateway').flatMap(({ zone }) => zone ?? []))];
}

export function describeFault(fault: Fault): string {
  switch (fault.kind) {
    case 'kill':
      return `${fault.target} is killed`;
    case 'stop':
      return `${fault.target} is stopped`;
    case 'pause':
      return `${fault.target} hangs`;
    case 'rolling-restart':
      return `${fault.target}: rolling restart`;
    case 'cut':
      return `${fault.target} is cut off${fault.way === 'both' ? '' : fault.way === 'out' ? ', outgoing only' : ', incoming only'}`;
    case 'slow':
      return `${fault.target} is slow (+${fault.delayMs} ms)`;
    case 'lossy':
      return `${fault.target} loses ${Math.round(100 * fault.loss)}% of its messages`;
    case 'disk-full':
      return `the disk of ${fault.target} is full`;
    case 'clock-skew':
      return `the clocks of ${fault.target} are off by ${fault.skewMs > 0 ? '+' : ''}${Math.round(fault.skewMs / 1_000)} s`;
    case 'load':
      return `${fault.factor} times the rate`;
  }
}
