/** Reads a region's links from the admin ports of its store nodes. */
import { CommandError, commandTo } from '@app/terminal';
import type { AdminConnection } from '../cluster-connection.js';
import { pollProcesses, runningProcesses } from '../poll-processes.js';
import { ageText } from '../status/process-table.js';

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

/** For a poll whose failure ends the command, because a busy cluster can exceed the usual timeout. */
export const SLOW_POLL_TIMEOUT_MS = 10_000;

/** Combines the responses of all store nodes. Returns null if none responds, or if their release has no regions. */
export async function readRegions(cluster: AdminConnection, timeoutMs?: number): Promise<RegionsView | null> {
  const responses = await pollProcesses<RegionsView>(cluster, await runningProcesses(cluster, 'store'), 'regions', timeoutMs);
  const views = responses.filter((view) => view !== null).toSorted((a, b) => b.epoch - a.epoch);
  const [latest] = views;
  if (latest === undefined) return null;
  const current = views.filter(({ epoch }) => epoch === latest.epoch).flatMap(({ links }) => links);
  const byRegion = Map.groupBy(current, ({ clusterId }) => clusterId);
  return { ...latest, nowMs: Math.max(...views.map(({ nowMs }) => nowMs)), links: [...byRegion.values()].map(combined) };
}

/** @throws CommandError instead of returning null */
export async function requireRegions(cluster: AdminConnection): Promise<RegionsView> {
  const view = (await readRegions(cluster)) ?? (await readRegions(cluster, SLOW_POLL_TIMEOUT_MS));
  if (view !== null) return view;
  const { clusterId } = await cluster.status();
  throw new CommandError(
    `no store node of ${clusterId} reports its region: check with ${commandTo('status')} that the cluster is serving and has been upgraded`,
  );
}

/** Every node computes the region's watermark from its peers' reports, so the latest value is valid. */
function combined(links: readonly LinkView[]): LinkView {
  const highest = (field: 'watermarkMs' | 'delayMs' | 'progress'): number | null => {
    const values = links.flatMap((link) => link[field] ?? []);
    return values.length === 0 ? null : Math.max(...values);
  };
  return {
    name: links[0]!.name,
    clusterId: links[0]!.clusterId,
    reachable: links.some(({ reachable }) => reachable),
    watermarkMs: highest('watermarkMs'),
    progress: highest('progress') ?? 0,
    delayMs: highest('delayMs'),
    outboxBytes: links.reduce((sum, { outboxBytes }) => sum + outboxBytes, 0),
    problem: links.find(({ problem }) => problem)?.problem ?? null,
  };
}

/** Describes a region and its links. Returns no lines for a serving region without links. */
export function regionLines({ name, state, links, nowMs }: RegionsView): string[] {
  if (links.length === 0)
    return state === 'serving'
      ? []
      : [`region ${name} is joining, and serves no lists until you run ${commandTo('region', 'link', 'OTHER')}`];
  return [
    `region ${name} is ${state}`,
    ...links.flatMap((link) => [
      `link to ${link.name}: ${linkText(link)}`,
      `  ${watermarkText(name, link, nowMs)}`,
      ...(link.problem === null ? [] : [`  ${link.problem}`]),
    ]),
  ];
}

function linkText({ reachable, delayMs, outboxBytes }: LinkView): string {
  if (!reachable) return `unreachable${outboxBytes === 0 ? '' : `, ${Math.ceil(outboxBytes / 1024)} KiB waiting to be shipped`}`;
  return `reachable${delayMs ? `, shipping delay ${Math.round(delayMs)} ms` : ''}`;
}

export function watermarkText(own: string, { name, watermarkMs, progress }: LinkView, nowMs: number): string {
  if (watermarkMs === null) return `no watermark: ${own} has compared ${Math.floor(100 * progress)}% of its rows with ${name}`;
  const time = `${new Date(watermarkMs).toISOString()} (${ageText(nowMs - watermarkMs)} ago)`;
  return `watermark: ${own} has everything that ${name} acknowledged before ${time}`;
}
