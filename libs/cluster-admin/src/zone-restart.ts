/**
 * Restarts the processes of one zone while the others serve. A zone stops only while every process of the others serves in full, so a
 * cluster that survives the loss of a zone serves throughout. After a failure or an interruption everything stays as it is.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { CommandError } from '@app/terminal';
import type { ProcessRecord } from './cluster-file.js';
import type { StoreNodes } from './member-admin.js';
import { obstacleAmong } from './process-health.js';

export interface ZonedCluster extends StoreNodes {
  /** Also the round robin, which is in no zone. */
  readonly processes: readonly ProcessRecord[];
}

export interface RestartLimits {
  /** Time for a zone to serve in full again. */
  readonly returnTimeoutMs: number;
  /** Aborted when the caller leaves or the cluster stops. A zone that is stopped then is still started. */
  readonly ending: AbortSignal;
}

export interface ZoneRestart {
  /** What restarts it: completes the sentence "... was interrupted". */
  readonly what: string;
  readonly zone: string;
  /** Asked once the other zones serve. */
  readonly names: () => readonly string[];
  /** Completes the sentence "restarting a1, a2 ..." */
  readonly how: string;
  /** Returns why one of the processes did not start, or null. */
  readonly restart: (names: readonly string[]) => Promise<string | null>;
}

const POLL_MS = 200;
const SAY_EVERY_MS = 5_000;

/** @throws CommandError if another zone does not serve in full, or this one does not come back */
export async function restartZone(
  cluster: ZonedCluster,
  { what, zone, names, how, restart }: ZoneRestart,
  say: (line: string) => void,
  limits: RestartLimits,
): Promise<void> {
  const others = (): ProcessRecord[] => inZones(cluster).filter((process) => process.zone !== zone);
  const interruption = `${what} was interrupted`;
  const serving = (processes: () => readonly ProcessRecord[], failure: string): Promise<void> =>
    untilServing(cluster, processes, { failure, interruption }, say, limits);
  await serving(others, `${zone} was not stopped`);
  const chosen = names();
  say(`${zone}: restarting ${chosen.join(', ')} ${how}`);
  const failure = await restart(chosen);
  if (failure !== null) throw new CommandError(`${zone} did not come back: ${failure}`);
  await serving(() => inZones(cluster), `${zone} did not come back`);
  say(`${zone}: serving, and up to date`);
}

/** @throws CommandError with `interruption`, or beginning with `failure` if a process ends or the time is over */
async function untilServing(
  cluster: ZonedCluster,
  processes: () => readonly ProcessRecord[],
  { failure, interruption }: { readonly failure: string; readonly interruption: string },
  say: (line: string) => void,
  { returnTimeoutMs, ending }: RestartLimits,
): Promise<void> {
  const beganMs = performance.now();
  let saidMs = beganMs;
  for (;;) {
    if (ending.aborted) throw new CommandError(interruption);
    const obstacle = await obstacleAmong(processes(), cluster.adminTokenFile);
    if (obstacle === null) return;
    if (processes().some(({ state }) => state !== 'running')) throw new CommandError(`${failure}: ${obstacle}`);
    const nowMs = performance.now();
    if (nowMs - beganMs > returnTimeoutMs) throw new CommandError(`${failure} within ${returnTimeoutMs / 1000} s: ${obstacle}`);
    if (nowMs - saidMs > SAY_EVERY_MS) {
      say(`waiting: ${obstacle}`);
      saidMs = nowMs;
    }
    await delay(POLL_MS);
  }
}

/** @param except the zone that may be down, because it is next */
export function refuseIfDown(cluster: ZonedCluster, except: string | null): void {
  const down = inZones(cluster).filter(({ zone, state }) => zone !== except && state !== 'running');
  if (down.length === 0) return;
  const list = down.map(({ name, state }) => `${name} (${state})`).join(', ');
  throw new CommandError(
    `not running: ${list}. A second zone must not stop meanwhile: first bring back what is down, with start or resume`,
  );
}

export type InZone = ProcessRecord & { readonly zone: string };

/** Without the nodes of Cassandra, which are of no release of ours and take no admin calls. */
export const inZones = ({ processes }: Pick<ZonedCluster, 'processes'>): InZone[] =>
  processes.filter((process): process is InZone => process.zone !== null && process.role !== 'cassandra');
