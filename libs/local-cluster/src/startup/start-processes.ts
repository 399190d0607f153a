/** Starts the processes of a cluster in dependency order, and waits until the gateways are ready. */
import { type AdminConnection, gatewayNotReadyReason, syncProgress } from '@app/cluster-admin';
import { RESTORE_PENDING } from '@app/cluster-agent';
import { unlessAborted, waitUntil } from '@app/runtime';
import { CommandError, type Output } from '@app/terminal';
import { START_ORDER } from '../plan/cluster-plan.js';
import type { SupervisedProcess } from '../supervisor/supervised-process.js';

export interface ClusterStart {
  readonly children: readonly SupervisedProcess[];
  readonly connection: AdminConnection;
  /** How long to wait for a process to listen, or for gateways to make progress. */
  readonly timeoutMs: number;
  /** Runs once the store nodes are listening, before the gateways start. */
  readonly beforeGateways: () => Promise<void>;
  readonly output: Output;
  readonly signal: AbortSignal;
}

type GatewayStart = Omit<ClusterStart, 'beforeGateways'>;

const POLL_MS = 50;
const SYNC_POLL_MS = 1_000;

/** @throws CommandError on a timeout; the reason of `signal` if it is aborted */
export async function startProcesses(start: ClusterStart): Promise<void> {
  const { children, timeoutMs, output, signal } = start;
  for (const role of START_ORDER) {
    if (role === 'gateway') await unlessAborted(start.beforeGateways(), signal);
    signal.throwIfAborted();
    const stage = children.filter(({ plan }) => plan.role === role);
    const progress = output.progress({ label: 'starting', unit: 'processes', total: stage.length });
    const report = (): void => {
      const late = stage.filter(({ state }) => state !== 'running').map(({ plan }) => plan.name);
      progress.update({ done: stage.length - late.length, detail: `waiting for ${late.join(', ')}` });
    };
    report();
    await unlessAborted(Promise.all(stage.map((child) => child.start(timeoutMs).then(report))), signal).finally(progress.end);
  }
  await gatewaysReady(start);
}

/**
 * After a restore, the store nodes may take a long time to compare their rows, so any progress resets the timeout.
 * @throws CommandError on a timeout; the reason of `signal` if it is aborted
 */
export function gatewaysReady({ children, connection, timeoutMs, output, signal }: GatewayStart): Promise<void> {
  let waiting = children.map(({ record }) => record).filter(({ role }) => role === 'gateway');
  let deadlineMs = performance.now() + timeoutMs;
  let nextSyncPollMs = 0;
  const reports = new Map<string, string | null>();
  const note = (source: string, report: string | null): void => {
    if (report && report !== reports.get(source)) deadlineMs = performance.now() + timeoutMs;
    reports.set(source, report);
  };
  const check = async (): Promise<string | void> => {
    const limit = AbortSignal.any([signal, AbortSignal.timeout(Math.max(1, Math.ceil(deadlineMs - performance.now())))]);
    const reasons = await Promise.all(waiting.map((gateway) => gatewayNotReadyReason(gateway, limit)));
    waiting.forEach(({ name }, index) => note(name, reasons[index]?.message ?? null));
    signal.throwIfAborted();
    waiting = waiting.filter(({ name }) => reports.get(name) !== null);
    if (waiting[0] === undefined) return;
    // Do not fail the start: an interrupted restore can be completed only while the cluster is running.
    if (reasons.every((reason) => reason === null || reason.reasonCode === 'restore-pending')) {
      output.warn(`warning: ${RESTORE_PENDING}`);
      return;
    }
    if (performance.now() >= nextSyncPollMs) {
      nextSyncPollMs = performance.now() + SYNC_POLL_MS;
      note('store nodes', await syncProgress(connection));
    }
    const { name } = waiting[0];
    const reason = reports.get('store nodes') ?? reports.get(name);
    if (performance.now() >= deadlineMs)
      throw new CommandError(`${name} listens but was not ready in ${timeoutMs / 1000} s; see its log`);
    return `waiting for the gateways to be ready${reason && ` (${reason})`}`;
  };
  return waitUntil(check, { intervalMs: POLL_MS, progress: output.progress({ label: 'starting' }), signal });
}
