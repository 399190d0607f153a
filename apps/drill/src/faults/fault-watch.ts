/**
 * Records what a fault does while it lasts, as the probes of Litmus do: from the outside, by reading through the gateways, and from
 * the cluster's own view, by polling the admin ports. judge/fault-observation.ts draws the conclusions.
 */
import { ADMIN_API, type GatewayReport, type StoreReport } from '@app/admin-api';
import { type ClusterConnection, pollProcesses, type ProcessRecord } from '@app/cluster-admin';
import { sleep } from '@app/runtime';
import { type CheckedList, listPath } from '../load/checked-list.js';
import { machineClock as clock } from '../load/machine-clock.js';
import type { ClaimedAnswer } from '../load/sample.js';
import { type Command, type Fault, isOperatorFault } from '../script/drill-script.js';
import { requestOnce } from '../target/entrance.js';
import { newUserPrefix } from '../target/test-users.js';
import type { TestedCluster } from '../target/tested-cluster.js';
import { expectationOf, type FaultScope, scopeOf } from './fault-effects.js';
import { runCommand } from './run-command.js';

/** Times are in ms on the machine's monotonic clock. */
export interface Timed {
  readonly sentMs: number;
  readonly endMs: number;
}

/** A read of an empty list. `status` is null if there was no response. */
export type ProbeRead = Pick<ClaimedAnswer, keyof Timed | 'gateway' | 'servedBy' | 'achieved'> & {
  readonly status: number | null;
};

/** The part of a process's state that a fault can change. */
export interface ProcessState {
  readonly startedAtMs: number | undefined;
  readonly isReady: boolean;
  readonly isDiskFull: boolean;
  /** How far its clock is ahead of this machine's. */
  readonly aheadMs: number | undefined;
  /** For a store node, whether each of its peers is up. */
  readonly peers: Readonly<Record<string, boolean>>;
}

export interface Poll {
  readonly sentMs: number;
  /** The processes that a local supervisor does not report as running. */
  readonly stopped: readonly string[];
  /** By process name. `state` is null if the process did not respond. */
  readonly replies: Map<string, { readonly endMs: number; readonly state: ProcessState | null }>;
}

export interface Sightings {
  readonly scope: FaultScope;
  readonly reads: ProbeRead[];
  /** Null without admin access. For a restart, the first poll precedes the fault, and the last follows the recovery. */
  readonly polls: Poll[] | null;
  /** The runs of the step's `probe`. The first precedes the fault. */
  readonly probeRuns: (Timed & { readonly hasSucceeded: boolean })[];
}

export interface FaultWatch {
  readonly sightings: Sightings;
  /** Call it once the fault has been undone, and the cluster has recovered. */
  finish(): Promise<void>;
}

const READ_EVERY_MS = 400;
/** A read at ALL falls back only after it has waited for a frozen replica. */
const READ_TIMEOUT_MS = 3_000;
const POLL_PAUSE_MS = 700;
/** Keeps the polls of a large cluster from competing with the load. */
const PAUSE_PER_PROCESS_MS = 20;
const PROBE_TIMEOUT_MS = 10_000;
const OBSERVERS = 3;

/**
 * Records the state before a fault, and then watches until `finish` is called or `signal` is aborted.
 * @param list the list that the load uses, which the gateways therefore serve
 */
export async function watchFault(
  fault: Fault,
  tested: Pick<TestedCluster, 'cluster' | 'processes' | 'zones' | 'gateways' | 'access' | 'isBalanced'>,
  list: CheckedList,
  signal: AbortSignal,
): Promise<FaultWatch> {
  const { cluster, processes, zones, gateways, access, isBalanced } = tested;
  const expectation = expectationOf(fault);
  const scope = scopeOf(fault, processes);
  const sightings: Sightings = { scope, reads: [], polls: cluster && [], probeRuns: [] };
  const finished = new AbortController();
  const over = AbortSignal.any([signal, finished.signal]);
  const repeat = async (pauseMs: number, work: () => unknown): Promise<void> => {
    while (
      await sleep(pauseMs, { signal: over }).then(
        () => true,
        () => false,
      )
    )
      await work();
  };

  const userPrefix = newUserPrefix();
  let count = 0;
  const read = async (gateway: number, consistency: string): Promise<void> => {
    const [urls, sentMs] = [gateways[gateway]!, clock.monotonicMs()];
    const request = { method: 'GET', path: listPath(list, `${userPrefix}${count}`), headers: { consistency } } as const;
    const response = await requestOnce(urls[count % urls.length]!, access, request, READ_TIMEOUT_MS).catch(() => null);
    const { 'served-by': servedBy = '', 'consistency-achieved': achieved = '' } = response?.headers ?? {};
    sightings.reads.push({ gateway, sentMs, endMs: clock.monotonicMs(), status: response?.status ?? null, servedBy, achieved });
  };
  const readAll = (): void => {
    count++;
    const faulty = zones.flatMap((zone, index) => (scope.gatewayZones.includes(zone) ? index : []));
    if (!isBalanced) for (const gateway of faulty) void read(gateway, 'quorum');
    // The load needs only two replicas, so it may never name a third that is still alive.
    if (!isOperatorFault(fault) || expectation !== 'down' || scope.storeZones.length === 0) return;
    const healthy = zones.findIndex((zone) => zone !== fault.zone);
    if (healthy >= 0) void read(healthy, 'all, quorum');
  };

  const polled = [...scope.processes, ...(expectation === 'down' ? observersOf(scope, processes) : [])];
  const poll = async (): Promise<void> => {
    if (cluster !== null) await pollInto(sightings.polls!, cluster, polled);
  };
  const runProbe = async (command: Command): Promise<void> => {
    const sentMs = clock.monotonicMs();
    const failure = await runCommand(command, { timeoutMs: PROBE_TIMEOUT_MS, signal: over });
    sightings.probeRuns.push({ sentMs, endMs: clock.monotonicMs(), hasSucceeded: failure === null });
  };

  const probe = isOperatorFault(fault) ? fault.probe : undefined;
  await Promise.all([expectation === 'restart' && poll(), probe && runProbe(probe)]);
  const probing = probe && repeat(POLL_PAUSE_MS, () => runProbe(probe));
  if (expectation !== null) void repeat(READ_EVERY_MS, readAll);
  if (expectation === 'down' || fault.kind === 'disk-full' || fault.kind === 'clock-skew')
    void repeat(POLL_PAUSE_MS + PAUSE_PER_PROCESS_MS * polled.length, poll);
  return {
    sightings,
    async finish() {
      finished.abort();
      await Promise.all([probing, expectation === 'restart' && poll()]);
    },
  };
}

/** Returns store nodes that the fault spares, in different zones of the same region. */
function observersOf({ processes: affected }: FaultScope, processes: readonly ProcessRecord[]): ProcessRecord[] {
  const others = processes.filter(
    (process) => process.role === 'store' && process.region === affected[0]?.region && !affected.includes(process),
  );
  return [...Map.groupBy(others, ({ zone }) => zone).values()].map(([first]) => first!).slice(0, OBSERVERS);
}

/** Records each reply as it arrives, because a frozen process may hold the poll until the fault has ended. */
async function pollInto(polls: Poll[], cluster: ClusterConnection, processes: readonly ProcessRecord[]): Promise<void> {
  // In production, this call also finds another node to relay the polls if the fault has hit the current one.
  const record = await cluster.status().catch(() => null);
  if (record === null) return;
  const stopped = record.processes.flatMap(({ name, state }) => (state === 'running' ? [] : name));
  const { replies } = polls[polls.push({ sentMs: clock.monotonicMs(), stopped, replies: new Map() }) - 1]!;
  await Promise.all(
    processes
      .filter(({ role }) => role === 'store' || role === 'gateway')
      .map(async (process) => {
        const [report] = await pollProcesses(cluster, [process], ADMIN_API.state);
        replies.set(process.name, { endMs: clock.monotonicMs(), state: report ? stateOf(report) : null });
      }),
  );
}

function stateOf(report: Omit<StoreReport, 'store'> & Pick<GatewayReport, 'obstacle'>): ProcessState {
  const { startedAtMs, wallMs, draining, notReadyReason, obstacle, storage, peers } = report;
  return {
    startedAtMs,
    isReady: !draining && !notReadyReason && !obstacle,
    isDiskFull: storage?.state === 'full',
    aheadMs: wallMs === undefined ? undefined : wallMs - Date.now(),
    peers: Object.fromEntries(Object.entries(peers ?? {}).map(([name, peer]) => [name, peer?.state === 'up'])),
  };
}
