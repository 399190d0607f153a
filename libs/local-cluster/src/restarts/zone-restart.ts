/**
 * Restarts one zone while the others serve. The verdict of `triptych ok-to-stop` decides when the zone may stop, and when it is back.
 * Nothing is undone after a failure or an interruption.
 */
import {
  type AdminConnection,
  membershipProblem,
  type ProcessRecord,
  stopVerdict,
  type Survey,
  surveyCluster,
} from '@app/cluster-admin';
import { waitUntil } from '@app/runtime';
import type { Survival } from '@app/store';
import { CommandError, commandTo, type Output } from '@app/terminal';

export interface RestartContext {
  readonly cluster: AdminConnection;
  readonly processes: () => readonly ProcessRecord[];
  readonly survive: Survival;
  /** How long a zone may take to serve fully again. */
  readonly returnTimeoutMs: number;
  readonly output: Output;
  /** Interrupts the operation. A zone that is already down is still restarted. */
  readonly signal: AbortSignal;
}

export interface ZoneRestart {
  /** The name of the operation in messages, such as `the upgrade`. */
  readonly operation: string;
  readonly zone: string;
  /** Selects the processes to restart. It is called once the other zones are serving. */
  readonly names: () => readonly string[];
  /** Completes the message `restarting a1, a2 ...`. */
  readonly how: string;
  /** Restarts the processes. Returns null if all of them started, and otherwise the reason that one did not. */
  readonly restart: (names: readonly string[]) => Promise<string | null>;
}

export type ZonedProcess = ProcessRecord & { readonly zone: string };

const POLL_MS = 200;

/** Returns the gateways and store nodes. */
export const inZones = (processes: readonly ProcessRecord[]): ZonedProcess[] =>
  processes.filter((process): process is ZonedProcess => process.role === 'gateway' || process.role === 'store');

export const zonesOf = ({ processes }: RestartContext): string[] => [...new Set(inZones(processes()).map(({ zone }) => zone))];

/** @throws CommandError if a process outside `exceptZone` is down, or the membership is changing */
export async function requireRestartable({ cluster, processes }: RestartContext, exceptZone: string | null): Promise<void> {
  const down = inZones(processes()).filter(({ zone, state }) => zone !== exceptZone && state !== 'running');
  if (down.length > 0) {
    const list = down.map(({ name, state }) => `${name} (${state})`).join(', ');
    const remedy = `start or resume these processes first, with ${commandTo('process')}`;
    throw new CommandError(`not running: ${list}. Only one zone may be down at a time: ${remedy}`);
  }
  const problem = await membershipProblem(cluster);
  if (problem !== null) throw new CommandError(problem);
}

export function warnOfDowntime({ survive, output }: RestartContext): void {
  if (survive !== 'zone')
    output.print('warning: this cluster does not survive the loss of a zone: requests fail while processes restart');
}

/**
 * No operator reads the findings of a positive verdict here, so any finding about a remaining gateway or store node is a reason to
 * wait. In a cluster that cannot survive the loss of a zone, the verdict is always negative, and only those findings count.
 * @param zone the zone that is about to stop, or null after it has restarted
 */
function reasonToWait(context: RestartContext, survey: Survey, zone: string | null): string | null {
  const processes = inZones(survey.record.processes);
  const stopping = processes.flatMap((process) => (process.zone === zone ? process.name : []));
  // A broken link to the zone must not prevent the rollback that repairs it.
  const stores = new Map([...survey.stores].filter(([name]) => !stopping.includes(name)));
  const finding = stopVerdict({ ...survey, stores }, stopping).findings.find(({ process }) =>
    processes.some(({ name }) => name === process),
  );
  if (finding !== undefined) return finding.detail;
  if (zone === null || context.survive !== 'zone' || zonesOf(context).length === 1) return null;
  const { ok, summary, findings } = stopVerdict(survey, stopping);
  return ok ? null : [summary, ...findings.map(({ detail }) => detail)].join('; ');
}

/** @throws CommandError if another zone is not fully serving, or this zone does not come back */
export async function restartZone(context: RestartContext, { operation, zone, names, how, restart }: ZoneRestart): Promise<void> {
  const { cluster, output, returnTimeoutMs, signal } = context;
  const progress = output.progress({ label: `restarting ${zone}` });
  const untilServing = async (exceptZone: string | null, failure: string): Promise<void> => {
    const processes = (): ProcessRecord[] => inZones(context.processes()).filter((process) => process.zone !== exceptZone);
    const check = async (): Promise<string | null> => {
      const reason = reasonToWait(context, await surveyCluster(cluster), exceptZone);
      // The progress is updated here because `waitUntil` would end it, and it also covers the restart between the two waits.
      progress.update({ detail: reason ?? '' });
      if (reason !== null && processes().some(({ state }) => state !== 'running'))
        throw new CommandError(`${failure}: ${reason}`);
      return reason;
    };
    await waitUntil(check, {
      intervalMs: POLL_MS,
      timeoutMs: returnTimeoutMs,
      onTimeout: (reason) => {
        throw new CommandError(`${failure} within ${returnTimeoutMs / 1000} s: ${reason}`);
      },
      signal,
      onAbort: () => {
        throw new CommandError(`${operation} was interrupted`);
      },
    });
  };
  try {
    await untilServing(zone, `${zone} was not stopped`);
    const chosen = names();
    output.print(`${zone}: restarting ${chosen.join(', ')} ${how}`);
    const failure = await restart(chosen);
    if (failure !== null) throw new CommandError(`${zone} did not come back: ${failure}`);
    await untilServing(null, `${zone} did not come back`);
  } finally {
    progress.end();
  }
  output.print(`${zone}: serving, and up to date`);
}
