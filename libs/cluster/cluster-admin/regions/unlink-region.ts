/** Takes a region out of service: drains it, and removes its links. */
import { ADMIN_API, callTo } from '@app/admin-api';
import { CommandError, commandTo, type Output } from '@app/terminal';
import type { AdminConnection } from '../admin-call.js';
import { RESPONSE_TIMEOUT_MS } from '../membership/change-steps.js';
import { pollProcesses, runningProcesses, trustedGateways } from '../poll-processes.js';
import { changeSettings, type Report } from '../settings/cluster-settings.js';
import { type LinkView, type RegionsView, requireRegions, SLOW_POLL_TIMEOUT_MS, watermarkText } from './read-regions.js';
import { CALL_TIMEOUT_MS, changeRegion, type RegionConnection, waitForRegion } from './region-steps.js';

/**
 * Changes the runtime setting `drained` of a region, and waits for its gateways.
 * @throws CommandError if no gateway responds, or the region has no quorum
 */
export const setDrained = (cluster: AdminConnection, isDrained: boolean, reason?: string): Promise<Report> =>
  changeSettings(cluster, { set: { drained: isDrained ? 'on' : null }, reason });

/**
 * Waits until `cluster` has every write that the drained region `leaving` has acknowledged so far, and removes the link on both
 * sides.
 * @throws CommandError if only one of the regions has the link, or `leaving` is not drained
 */
export async function unlinkRegion(cluster: RegionConnection, leaving: RegionConnection, output: Output): Promise<void> {
  const [own, other] = await Promise.all([requireRegions(cluster), requireRegions(leaving)]);
  if (own.clusterId === other.clusterId)
    throw new CommandError(`${own.name} cannot be unlinked from itself: run the command in a region that stays`);
  const [link, reverse] = [linkIn(own, other), linkIn(other, own)];
  if ((link ?? reverse) !== undefined && other.state === 'serving') {
    requireLink(own, other);
    requireLink(other, own);
    await requireDrained(leaving, other.name, output);
    // No node's clock has passed this time yet, so a later watermark comes from rounds that begin after the check above.
    const { nowMs } = await requireRegions(cluster);
    await waitForRegion(cluster, `waiting for the last writes of ${other.name}`, { output }, (view, progress) => {
      const { problem, watermarkMs } = requireLink(view, other);
      progress.update({ detail: problem ?? undefined });
      return (watermarkMs ?? 0) > nowMs;
    });
    output.print(`${own.name} has everything that ${other.name} acknowledged before ${new Date(nowMs).toISOString()}.`);
  }
  await removeLink(cluster, own, link?.name ?? other.name);
  await removeLink(leaving, other, reverse?.name ?? own.name);
  output.print(
    link === undefined && reverse === undefined
      ? `${own.name} and ${other.name} are not linked.`
      : `Unlinked ${other.name} from ${own.name}.`,
  );
}

/**
 * Removes the link to a region that is permanently lost. It needs only a majority of this region's members.
 * @param confirm receives the watermark, and throws to cancel
 * @throws CommandError if there is no such link
 */
export async function unlinkGoneRegion(
  cluster: RegionConnection,
  name: string,
  output: Output,
  confirm: (risk: string) => Promise<void>,
): Promise<void> {
  const own = await requireRegions(cluster);
  const link = own.links.find((each) => each.name === name);
  if (link === undefined) {
    // A link command that failed may have left keys behind.
    await distrust(cluster, name);
    const linked = own.links.map((each) => each.name).join(', ') || 'none';
    throw new CommandError(`${own.name} is not linked to ${JSON.stringify(name)}; its links are: ${linked}`);
  }
  output.print(watermarkText(own.name, link, own.nowMs));
  await confirm(`${name} ${link.reachable ? 'is still reachable, and its' : 'is unreachable, and its'} later writes may be lost`);
  await removeLink(cluster, own, name);
  output.print(`Unlinked ${name} from ${own.name}.`);
}

const linkIn = ({ links }: RegionsView, { clusterId }: RegionsView): LinkView | undefined =>
  links.find((link) => link.clusterId === clusterId);

/** Writes replicate only while both regions have the link. */
function requireLink(from: RegionsView, to: RegionsView): LinkView {
  const link = linkIn(from, to);
  if (link !== undefined) return link;
  throw new CommandError(
    `${from.name} has no link to ${to.name}, so the last writes cannot cross: link the regions again first or, to give up those ` +
      `writes, run ${commandTo('region', 'unlink', from.name, '--gone')} in ${to.name}`,
  );
}

async function requireDrained(cluster: RegionConnection, name: string, output: Output): Promise<void> {
  const gateways = await runningProcesses(cluster, 'gateway');
  const states = await pollProcesses(cluster, gateways, ADMIN_API.gatewayState, SLOW_POLL_TIMEOUT_MS);
  const trusted = trustedGateways(gateways);
  const undrained = gateways.filter((_, at) => states[at]?.drained !== true);
  const silent = gateways.find((gateway, at) => trusted.includes(gateway) && states[at] === null);
  if (silent !== undefined) throw new CommandError(`${silent.name} of ${name} does not respond, so it may still accept writes`);
  if (undrained.some((gateway) => trusted.includes(gateway)))
    throw new CommandError(
      `${name} is not drained, so devices may still write there: first run ${commandTo('region', 'drain')} or ${commandTo('settings', 'drained=on')} in ${name}`,
    );
  for (const replica of undrained)
    output.warn(`${replica.name} has not confirmed the drain. Stop it, because its later writes stay in ${name}.`);
}

async function removeLink(cluster: RegionConnection, view: RegionsView, name: string): Promise<void> {
  await changeRegion(cluster, view, callTo(ADMIN_API.unlinkRegion, { body: { name }, timeoutMs: RESPONSE_TIMEOUT_MS }));
  await distrust(cluster, name);
}

const distrust = (cluster: RegionConnection, name: string): Promise<unknown> =>
  cluster.call(callTo(ADMIN_API.distrustRegion, { parameters: { name }, timeoutMs: CALL_TIMEOUT_MS }));
