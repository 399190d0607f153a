/** Prepares hosts for a CPU quota. */
import { DEFAULT_SETTINGS } from '@app/settings';
import type { Hosts } from './hosts.js';

const LONGEST_TIMEOUT_SECONDS = 60;

/**
 * A quota stretches every pause of a process: at a tenth of a core, 200 ms of work lasts for the whole default timeout. The stretched
 * timeout allows as much work as the default does on a full core.
 * @param quota the fraction of a core that each process gets
 */
export const stretchedTimeoutSeconds = (quota: number): number =>
  Math.min(LONGEST_TIMEOUT_SECONDS, Math.round(DEFAULT_SETTINGS.requestTimeoutMs / 1_000 / quota));

export async function stretchRequestTimeout(hosts: Hosts, quota: number): Promise<void> {
  await hosts.triptych('settings', `request-timeout=${stretchedTimeoutSeconds(quota)}s`);
}
