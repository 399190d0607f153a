/** Links regions to each other while they serve. Every step is idempotent, so an interrupted command can be run again. */
import { ADMIN_API, callTo, type ClusterDescription } from '@app/admin-api';
import { retried } from '@app/runtime';
import { CommandError, commandTo, type Output } from '@app/terminal';
import { RESPONSE_TIMEOUT_MS } from '../membership/change-steps.js';
import { reasonCodeOf } from '../reason-code.js';
import { waitForWorkers } from '../status/wait-for-workers.js';
import { type RegionsView, requireRegions } from './read-regions.js';
import {
  announceKeys,
  CALL_TIMEOUT_MS,
  changeRegion,
  type RegionConnection,
  RETRY_POLICY,
  waitForRegion,
} from './region-steps.js';

interface Region {
  readonly cluster: RegionConnection;
  readonly view: RegionsView;
  readonly description: ClusterDescription;
}

export interface LinkOptions {
  readonly signal?: AbortSignal | undefined;
  /** Called for each direction between two serving regions that are not linked yet, with their indexes. Rejects to cancel. */
  readonly beforeRelink?: (from: number, to: number) => Promise<void>;
}

/**
 * Links every pair of the regions. Then waits until each joining region has a watermark for all others (G9), and lets it serve.
 * @throws CommandError with the reason. If the regions are incompatible, nothing has been changed.
 */
export async function linkRegions(
  clusters: readonly RegionConnection[],
  output: Output,
  { signal, beforeRelink }: LinkOptions = {},
): Promise<void> {
  for (const cluster of clusters) await waitForWorkers(cluster, output);
  const regions = await Promise.all(clusters.map(describe));
  const problem = linkProblem(regions);
  if (problem !== null) throw new CommandError(problem);
  const pairs = regions.flatMap((own) => regions.flatMap((other) => (other === own ? [] : [{ own, other }])));
  for (const { own, other } of pairs) {
    if (isJoining(own) || isJoining(other) || (hasLink(own, other) && hasLink(other, own))) continue;
    await beforeRelink?.(regions.indexOf(own), regions.indexOf(other));
  }
  for (const { own, other } of pairs) await trust(own, other);
  // Exchange keys first, so that a blocked port is detected before the link makes rollback impossible.
  for (const region of regions) await shareKeys(region);
  // A serving region is more likely to reject the link, because it may have members that have not been upgraded.
  for (const { own, other } of pairs.toSorted((a, b) => Number(isJoining(a.own)) - Number(isJoining(b.own)))) {
    const { name, clusterId, storeId, contacts } = other.view;
    const body = { name, clusterId, storeId, contacts };
    await changeRegion(own.cluster, own.view, callTo(ADMIN_API.linkRegion, { body, timeoutMs: RESPONSE_TIMEOUT_MS }));
  }
  output.print(`Linked the regions ${regions.map(({ view }) => view.name).join(', ')}.`);
  for (const { cluster } of regions.filter(isJoining)) await serveAfterCopy(cluster, output, regions.length - 1, signal);
}

/**
 * Lets a joining region serve clients: after it has copied its linked regions, or at once if it has no links.
 * @param confirm called before a region without links is changed; rejects to cancel
 */
export async function serveRegion(
  cluster: RegionConnection,
  output: Output,
  confirm: (risk: string) => Promise<void>,
): Promise<void> {
  const view = await requireRegions(cluster);
  if (view.state !== 'joining' || view.links.length > 0) return serveAfterCopy(cluster, output, 1);
  await confirm(`${view.name} has copied no other region, so items that users remove there may return if you link it later`);
  await changeRegion(cluster, view, callTo(ADMIN_API.serveRegion, { body: { force: true }, timeoutMs: RESPONSE_TIMEOUT_MS }));
  output.print(`The region ${view.name} is serving.`);
}

/** Waits until a joining region has `linkCount` links and a watermark for each, and then lets it serve clients. */
async function serveAfterCopy(cluster: RegionConnection, output: Output, linkCount: number, signal?: AbortSignal): Promise<void> {
  const { name, state } = await requireRegions(cluster);
  if (state === 'joining') {
    const view = await waitForRegion(cluster, `copying rows to ${name}`, { output, signal }, ({ links }, progress) => {
      const [slowest] = links.filter(({ watermarkMs }) => watermarkMs === null).toSorted((a, b) => a.progress - b.progress);
      if (slowest === undefined) return links.length >= linkCount;
      const detail = slowest.problem ?? (slowest.reachable ? undefined : `${slowest.name} is unreachable`);
      progress.update({ done: slowest.progress, total: 1, detail });
      return false;
    });
    await changeRegion(cluster, view, callTo(ADMIN_API.serveRegion, { body: {}, timeoutMs: RESPONSE_TIMEOUT_MS }));
  }
  output.print(`The region ${name} is serving.`);
}

const isJoining = ({ view }: Region): boolean => view.state === 'joining';

const hasLink = (from: Region, to: Region): boolean => from.view.links.some(({ clusterId }) => clusterId === to.view.clusterId);

async function describe(cluster: RegionConnection): Promise<Region> {
  const view = await requireRegions(cluster);
  const description = await cluster.call(callTo(ADMIN_API.cluster, { timeoutMs: CALL_TIMEOUT_MS }));
  return { cluster, view, description };
}

function linkProblem(regions: readonly Region[]): string | null {
  const views = regions.map(({ view }) => view);
  const first = views.find(({ state }) => state === 'serving') ?? views[0]!;
  for (const [at, { view, cluster, description }] of regions.entries()) {
    const { name, clusterId, storeId, links } = view;
    const earlier = views.slice(0, at);
    if (earlier.some((other) => other.clusterId === clusterId))
      return `the cluster ${clusterId} is named twice: each region is a cluster with its own id`;
    if (earlier.some((other) => other.name === name))
      return `two of the clusters have the region name ${name}: create the new region again, with another --region`;
    if (storeId !== first.storeId)
      return `${name} has the store id ${storeId}, but ${first.name} has ${first.storeId}: create the new region with --store-id ${first.storeId}`;
    if (cluster.needsTlsBetweenRegions && description.tls !== 'required')
      return `TLS is required between regions, but ${name} has TRIPTYCH_TLS=${description.tls}`;
    if (cluster.needsTlsBetweenRegions && !description.managesCertificates)
      return `regions need managed certificates, but ${name} has certificate files: see "Managed certificates" in docs/operate/tls.md`;
    // Writes are never forwarded, so every region needs a link to every other.
    const missing = links.find((link) => !views.some((other) => other.clusterId === link.clusterId));
    if (missing !== undefined)
      return (
        `${name} is also linked to ${missing.name} (cluster ${missing.clusterId}): name that region too or, if it is lost, ` +
        `first run ${commandTo('region', 'unlink', missing.name, '--gone')}`
      );
  }
  return null;
}

async function trust(own: Region, { view: { name, clusterId }, description }: Region): Promise<void> {
  const stores = description.processes.flatMap(({ name: node, role, key, address }) =>
    role === 'store' && address !== null ? [{ name: node, key, host: address.host, adminPort: address.adminPort }] : [],
  );
  const call = callTo(ADMIN_API.trustRegion, { body: { name, clusterId, stores }, timeoutMs: CALL_TIMEOUT_MS });
  // Store nodes that have just started need a moment to find each other.
  await retried(() => own.cluster.call(call), { ...RETRY_POLICY, isTemporary: (error) => reasonCodeOf(error) === 'no-majority' });
}

function shareKeys({ cluster, view }: Region): Promise<void> {
  const attempt = async (): Promise<void> => {
    const [failure] = await announceKeys(cluster);
    if (failure === undefined) return;
    throw new CommandError(
      `${view.name} cannot exchange keys with ${failure.name}: ${failure.reason}. The store nodes of all regions must reach each other's wire and admin ports`,
    );
  };
  return retried(attempt, RETRY_POLICY);
}
