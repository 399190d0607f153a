/**
 * Turns TLS between processes on or off without downtime, in two rolling restarts. The first switches every zone to the mode
 * `optional`, which is compatible with both `off` and `required`. The second switches to the requested mode.
 */
import { ADMIN_API, callTo } from '@app/admin-api';
import type { TlsMode } from '@app/environment';
import { CommandError, counted } from '@app/terminal';
import type { ClusterTls } from '../access/cluster-tls.js';
import type { Supervisor } from '../supervisor/supervisor.js';
import { inZones, requireRestartable, type RestartContext, restartZone, warnOfDowntime, zonesOf } from './zone-restart.js';

interface TlsHost {
  readonly supervisor: Supervisor;
  readonly tls: ClusterTls;
  /** Updates cluster.json. */
  readonly save: () => void;
}

const OPPOSITE = { off: 'required', required: 'off', optional: null } as const;
const RESPONSE_TIMEOUT_MS = 5_000;

/** @throws CommandError with the reason. Repeating the command resumes the change. */
export async function changeTls(context: RestartContext, { supervisor, tls, save }: TlsHost, target: TlsMode): Promise<void> {
  const modeOf = (name: string): string =>
    supervisor.children.find(({ plan }) => plan.name === name)?.launch.environment['TRIPTYCH_TLS'] ?? 'off';
  const switchTo = async (mode: TlsMode): Promise<void> => {
    tls.mode = mode;
    save();
    const restart = (names: readonly string[]): Promise<string | null> =>
      supervisor.restart(names, ({ plan, launch }) => ({
        ...launch,
        environment: { ...launch.environment, ...tls.environmentFor(plan) },
      }));
    for (const zone of zonesOf(context)) {
      const names = (): string[] =>
        inZones(context.processes()).flatMap((one) => (one.zone === zone && modeOf(one.name) !== mode ? one.name : []));
      if (names().length > 0)
        await restartZone(context, { operation: 'the TLS change', zone, names, how: `with TLS ${mode}`, restart });
    }
  };
  await requireRestartable(context, null);
  warnOfDowntime(context);
  if (inZones(context.processes()).some(({ name }) => modeOf(name) === OPPOSITE[target])) await switchTo('optional');
  if (target === 'required') await requireAllProtected(context);
  await switchTo(target);
  context.output.print(`done: TLS between processes is ${target}`);
}

/**
 * Throws if any process still has a connection without valid TLS. The cluster's own processes use TLS by now, but other clients
 * of the store nodes may not.
 */
async function requireAllProtected({ cluster, processes }: RestartContext): Promise<void> {
  for (const process of inZones(processes())) {
    const call = callTo(ADMIN_API.state, { timeoutMs: RESPONSE_TIMEOUT_MS });
    const { tls } = await cluster.admin(process, call);
    if (!tls?.unprotectedConnections) continue;
    throw new CommandError(
      `${process.name} has ${counted(tls.unprotectedConnections, 'connection')} without TLS, or with a wrong certificate: ` +
        'stop the programs at the other end or give them certificates, then repeat the command',
    );
  }
}
