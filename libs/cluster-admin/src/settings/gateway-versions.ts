/** Which version of the settings each gateway runs. */
import type { AdminConnection } from '../cluster-connection.js';
import type { ProcessRecord } from '../cluster-file.js';

export interface GatewayVersion {
  readonly gateway: ProcessRecord;
  /** `silent`: it does not answer. `unread`: it has not read them yet. `older`: its release has no such settings. */
  readonly version: number | 'silent' | 'unread' | 'older';
}

const ANSWER_TIMEOUT_MS = 1_000;

/** Of the gateways that run. */
export async function readVersions(cluster: AdminConnection): Promise<GatewayVersion[]> {
  const { processes } = await cluster.status();
  const gateways = processes.filter(({ role, state }) => role === 'gateway' && state === 'running');
  return Promise.all(
    gateways.map(async (gateway): Promise<GatewayVersion> => {
      try {
        const { settingsVersion } = await cluster.admin<{ settingsVersion?: number | null }>(gateway, {
          method: 'GET',
          path: 'state',
          timeoutMs: ANSWER_TIMEOUT_MS,
        });
        return { gateway, version: settingsVersion === undefined ? 'older' : (settingsVersion ?? 'unread') };
      } catch {
        return { gateway, version: 'silent' };
      }
    }),
  );
}

/** A line for each gateway that does not follow the latest change, with the reason. @param latest default: the highest version among them */
export function behind(versions: readonly GatewayVersion[], latest = latestOf(versions)): string[] {
  if (latest === 0) return [];
  return versions.flatMap(({ gateway: { name }, version }) => {
    if (version === 'silent') return [`${name} does not answer: it reads the settings when it can`];
    if (version === 'unread') return [`${name} has not read the settings yet`];
    if (version === 'older') return [`${name} runs an older release, which has no settings at run time`];
    return version < latest
      ? [`${name} still runs version ${version} of the settings, not ${latest}: it may be cut off from the store`]
      : [];
  });
}

export const latestOf = (versions: readonly GatewayVersion[]): number =>
  Math.max(0, ...versions.map(({ version }) => (typeof version === 'number' ? version : 0)));
