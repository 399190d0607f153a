/** Reads a region's links from the admin ports of its store nodes. */
import { ADMIN_API, callTo, type GatewayReport } from '@app/admin-api';
import { latestFirst } from '@app/store';
import { CommandError, commandTo } from '@app/terminal';
import type { AdminConnection } from '../admin-call.js';
import type { ProcessRecord } from '../cluster-file.js';
import { pollProcesses, runningProcesses, trustedGateways } from '../poll-processes.js';
import { ageText } from '../status/age-text.js';

export interface LinkView {
  readonly name: string;
  readonly clusterId: string;
  /** Whether any store node reaches the other region. */
  readonly reachable: boolean;
  /** This region has every write that the other region acknowledged before this Unix time. Null if there is no such time. */
  readonly watermarkMs: number | null;
  /** The fraction of the comparison that must complete before there is a watermark, 0 to 1. */
  readonly progress: number;
  /** How long this region's writes take to be acknowledged by the other region, on the slowest node. Null if unknown. */
  readonly delayMs: number | null;
  /** The total size of all nodes' outboxes. */
  readonly outboxBytes: number;
  /** Why the other region is unreachable. If only some store nodes cannot reach it, the text names them. */
  readonly problem: string | null;
}

export interface RegionsView {
  readonly name: string;
  readonly clusterId: string;
  readonly storeId: string;
  readonly state: 'joining' | 'serving';
  readonly epoch: number;
  /** The Unix time on the store node whose clock is furthest ahead. Watermarks are times on these nodes' clocks. */
  readonly nowMs: number;
  readonly contacts: readonly { readonly node: string; readonly host: string; readonly port: number }[];
  readonly links: readonly LinkView[];
}

export interface RegionStatus extends RegionsView {
  /** The runtime setting `drained`. Null if no gateway reports it. */
  readonly drained: boolean | null;
}

/** For a poll whose failure ends the command, because a busy cluster can exceed the usual timeout. */
export const SLOW_POLL_TIMEOUT_MS = 10_000;

/** Combines the responses of all store nodes. Returns null if none responds. */
export async function readRegions(cluster: AdminConnection): Promise<RegionsView | null> {
  const stores = await runningProcesses(cluster, 'store');
  return combinedViews(stores, await pollProcesses(cluster, stores, ADMIN_API.regions));
}

/** @throws CommandError with the cause, instead of returning null */
export async function requireRegions(cluster: AdminConnection): Promise<RegionsView> {
  const quick = await readRegions(cluster);
  if (quick !== null) return quick;
  const { clusterId, processes } = await cluster.status();
  const stores = processes.filter(({ role }) => role === 'store');
  if (stores.length === 0)
    throw new CommandError(`the cluster ${clusterId} has no store nodes: regions require the built-in engine`);

  const running = stores.filter(({ state }) => state === 'running');
  const withoutRoute: ProcessRecord[] = [];
  let failure = 'no store node is running';
  const ask = (store: ProcessRecord): Promise<RegionsView | null> =>
    cluster.admin(store, callTo(ADMIN_API.regions, { timeoutMs: SLOW_POLL_TIMEOUT_MS })).catch((error: Error) => {
      if ((error.cause as { status?: number } | undefined)?.status === 404) withoutRoute.push(store);
      else failure = `${store.name}: ${error.message}`;
      return null;
    });
  const view = combinedViews(running, await Promise.all(running.map(ask)));
  if (view !== null) return view;
  // A host that is waiting for the initial members responds with 404, and reports no `store`.
  const reports = await pollProcesses(cluster, withoutRoute, ADMIN_API.storeState, SLOW_POLL_TIMEOUT_MS);
  const waiting = reports.find((report) => report?.notReadyReason && report.store === undefined);
  if (waiting) throw new CommandError(`the cluster ${clusterId} has not been bootstrapped yet: ${waiting.notReadyReason}`);
  if (withoutRoute[0] !== undefined) failure = `${withoutRoute[0].name} did not report its region`;
  throw new CommandError(
    `the cluster ${clusterId} is unreachable (${failure}): run ${commandTo('status')} with the --data or --context of that cluster`,
  );
}

/** Like `requireRegions`, but also asks the gateways whether the region is drained. */
export async function readRegionStatus(cluster: AdminConnection): Promise<RegionStatus> {
  const gateways = trustedGateways(await runningProcesses(cluster, 'gateway'));
  const [view, reports] = await Promise.all([requireRegions(cluster), pollProcesses(cluster, gateways, ADMIN_API.gatewayState)]);
  return regionStatusOf(view, reports);
}

/** Takes `drained` from the gateway with the latest settings, because an isolated gateway may have missed a change. */
export function regionStatusOf(view: RegionsView, gateways: Iterable<GatewayReport | null>): RegionStatus {
  const [latest] = [...gateways]
    .flatMap((report) => (typeof report?.drained === 'boolean' ? report : []))
    .sort((a, b) => (b.settingsVersion ?? -1) - (a.settingsVersion ?? -1));
  return { ...view, drained: latest?.drained ?? null };
}

/** @param responses one response per store node, in the order of `stores` */
function combinedViews(stores: readonly ProcessRecord[], responses: readonly (RegionsView | null)[]): RegionsView | null {
  const views = latestFirst(responses.filter((view) => view !== null));
  const [latest] = views;
  if (latest === undefined) return null;
  const current = responses.flatMap((view, at) =>
    view?.epoch === latest.epoch ? view.links.map((link) => ({ ...link, node: stores[at]!.name })) : [],
  );
  const byRegion = Map.groupBy(current, ({ clusterId }) => clusterId);
  return { ...latest, nowMs: Math.max(...views.map(({ nowMs }) => nowMs)), links: [...byRegion.values()].map(combined) };
}

/** Every node computes the region's watermark from its peers' reports, so the latest value is valid. */
function combined(links: readonly (LinkView & { readonly node: string })[]): LinkView {
  const highest = (field: 'watermarkMs' | 'delayMs' | 'progress'): number | null => {
    const values = links.flatMap((link) => link[field] ?? []);
    return values.length === 0 ? null : Math.max(...values);
  };
  const { name, clusterId } = links[0]!;
  const reachable = links.some((link) => link.reachable);
  // Each node notices on its own that the other region has failed or returned, and a firewall may block only some nodes.
  const failing = links.filter(({ problem }) => problem);
  const subject = reachable ? `${failing.map(({ node }) => node).join(', ')} cannot reach ${name}: ` : '';
  return {
    name,
    clusterId,
    reachable,
    watermarkMs: highest('watermarkMs'),
    progress: highest('progress') ?? 0,
    delayMs: highest('delayMs'),
    outboxBytes: links.reduce((sum, { outboxBytes }) => sum + outboxBytes, 0),
    problem: failing[0] === undefined ? null : `${subject}${failing[0].problem}`,
  };
}

/** Describes a region and its links. Returns no lines for a serving region that has no links and is not drained. */
export function regionLines({ name, state, links, nowMs, drained }: RegionsView & Partial<RegionStatus>): string[] {
  if (links.length === 0 && state === 'joining')
    return [`region ${name} is joining, and serves no lists until you run ${commandTo('region', 'link', 'OTHER')}`];
  if (links.length === 0 && !drained) return [];
  return [
    `region ${name} is ${state}${drained ? ', but drained: its gateways send devices to other regions' : ''}`,
    ...links.flatMap((link) => [
      `link to ${link.name}: ${linkText(link)}`,
      `  ${watermarkText(name, link, nowMs)}`,
      ...(link.problem === null ? [] : [`  ${link.problem}`]),
    ]),
  ];
}

function linkText({ reachable, problem, delayMs, outboxBytes }: LinkView): string {
  if (!reachable) return `unreachable${outboxBytes === 0 ? '' : `, ${Math.ceil(outboxBytes / 1024)} KiB waiting to be shipped`}`;
  return `reachable${problem === null ? '' : ' from some store nodes'}${delayMs ? `, shipping delay ${Math.round(delayMs)} ms` : ''}`;
}

export function watermarkText(own: string, { name, watermarkMs, progress }: LinkView, nowMs: number): string {
  if (watermarkMs === null) return `no watermark: ${own} has compared ${Math.floor(100 * progress)}% of its rows with ${name}`;
  const time = `${new Date(watermarkMs).toISOString()} (${ageText(nowMs - watermarkMs)} ago)`;
  return `watermark: ${own} has everything that ${name} acknowledged before ${time}`;
}
