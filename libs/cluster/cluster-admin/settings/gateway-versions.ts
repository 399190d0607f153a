import { ADMIN_API, type GatewayReport } from '@app/admin-api';
import type { AdminConnection } from '../admin-call.js';
import type { ProcessRecord } from '../cluster-file.js';
import { pollProcesses, runningProcesses } from '../poll-processes.js';

export interface GatewayVersion {
  readonly gateway: ProcessRecord;
  /** `silent`: no response. `unread`: the gateway has not read the settings yet. */
  readonly version: number | 'silent' | 'unread';
}

const RESPONSE_TIMEOUT_MS = 1_000;

/** Returns the version of the settings that each running gateway has applied. */
export async function readVersions(cluster: AdminConnection): Promise<GatewayVersion[]> {
  const gateways = await runningProcesses(cluster, 'gateway');
  const states = await pollProcesses(cluster, gateways, ADMIN_API.gatewayState, RESPONSE_TIMEOUT_MS);
  return states.map((state, i) => versionOf(gateways[i]!, state));
}

export const versionOf = (gateway: ProcessRecord, state: GatewayReport | null): GatewayVersion => ({
  gateway,
  version: state === null ? 'silent' : (state.settingsVersion ?? 'unread'),
});

/** Returns a line for each gateway that has not applied version `latest`, with the reason. */
export function lagLines(versions: readonly GatewayVersion[], latest: number = latestOf(versions)): string[] {
  if (latest === 0) return [];
  return versions.flatMap(({ gateway: { name }, version }) => {
    if (version === 'silent') return `${name} does not respond: it will read the settings when it recovers`;
    if (version === 'unread') return `${name} has not read the settings yet`;
    if (version >= latest) return [];
    return `${name} still runs version ${version} of the settings, not ${latest}: it may be cut off from the store`;
  });
}

export const latestOf = (versions: readonly GatewayVersion[]): number =>
  Math.max(0, ...versions.map(({ version }) => (typeof version === 'number' ? version : 0)));
