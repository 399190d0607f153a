/**
 * Turns TLS between processes on or off while the cluster serves: all zones, one after the other, first go to `optional`, where old and new
 * processes understand each other, and then to the mode that was asked for.
 */
import type { TlsMode } from '@app/environment';
import type { Survival } from '@app/store';
import { CommandError } from '@app/terminal';
import { adminCall } from './admin-call.js';
import type { ProcessRecord } from './cluster-file.js';
import { membershipObstacle } from './process-health.js';
import { inZones, refuseIfDown, restartZone, type RestartLimits, type ZonedCluster } from './zone-restart.js';

export interface TlsHost extends ZonedCluster {
  readonly survive: Survival;
  /** What a process runs with, or will when it is started again. */
  modeOf(name: string): TlsMode;
  /** What processes that are new get. Recorded in cluster.json. */
  mode: TlsMode;
  /** Stops processes in order, and starts them in another mode. Returns why one of them did not start, or null. */
  restart(names: readonly string[], mode: TlsMode): Promise<string | null>;
}

interface StateWithTls {
  readonly tls?: { readonly unprotectedConnections: number } | null;
}

const OPPOSITE = { off: 'required', required: 'off', optional: null } as const;
const ANSWER_TIMEOUT_MS = 5_000;

/** @throws CommandError with the reason. Repeating the command goes on */
export async function changeTls(host: TlsHost, mode: TlsMode, say: (line: string) => void, limits: RestartLimits): Promise<void> {
  refuseIfDown(host, null);
  const obstacle = await membershipObstacle(host);
  if (obstacle !== null) throw new CommandError(obstacle);
  if (host.survive !== 'zone')
    say('warning: this cluster does not survive the loss of a zone: requests fail while processes restart');
  const modes = new Set(inZones(host).map(({ name }) => host.modeOf(name)));
  const opposite = OPPOSITE[mode];
  if (opposite !== null && modes.has(opposite)) await round(host, 'optional', say, limits);
  if (mode === 'required') await refuseUnprotected(host);
  await round(host, mode, say, limits);
  say(`done: TLS between processes is ${mode}`);
}

async function round(host: TlsHost, mode: TlsMode, say: (line: string) => void, limits: RestartLimits): Promise<void> {
  host.mode = mode;
  const staleIn = (zone: string): string[] => {
    const own = inZones(host).filter((process) => process.zone === zone && host.modeOf(process.name) !== mode);
    return own.map(({ name }) => name);
  };
  for (const zone of new Set(inZones(host).map((process) => process.zone))) {
    if (staleIn(zone).length === 0) continue;
    const restart = (names: readonly string[]): Promise<string | null> => host.restart(names, mode);
    await restartZone(
      host,
      { what: 'the change of TLS', zone, names: () => staleIn(zone), how: `with TLS ${mode}`, restart },
      say,
      limits,
    );
  }
}

/** Our own processes use TLS by now. Others of the user's may not. */
async function refuseUnprotected({ processes, adminTokenFile }: TlsHost): Promise<void> {
  const countOf = async (process: ProcessRecord): Promise<number> => {
    const { tls } = await adminCall<StateWithTls>(adminTokenFile, process, {
      method: 'GET',
      path: 'state',
      timeoutMs: ANSWER_TIMEOUT_MS,
    });
    return tls?.unprotectedConnections ?? 0;
  };
  for (const process of inZones({ processes })) {
    const count = await countOf(process);
    if (count === 0) continue;
    const connections = count === 1 ? '1 connection' : `${count} connections`;
    throw new CommandError(
      `${process.name} has ${connections} without TLS, or with a wrong certificate: ` +
        'end the programs at the other end, or give them certificates, and repeat the command',
    );
  }
}
