/**
 * Runs several regions on one machine. Each region is a complete local cluster with its own data directory, ports and console,
 * as in production, so every command works on one region through `--data`. The first region uses the data directory itself,
 * which lets an existing cluster gain regions. The others use subdirectories.
 */
import { copyFileSync, existsSync, mkdirSync } from 'node:fs';
import path from 'node:path';
import {
  CLUSTER_FILE,
  type ClusterConnection,
  linkRegions,
  PRIVATE_KEY_FILE,
  requireRegions,
  SECRET_FILE,
} from '@app/cluster-admin';
import type { ClusterConfiguration } from '@app/environment';
import { CommandError, type Output, plainOutput } from '@app/terminal';
import type { ClusterOptions } from '../cluster-options.js';
import { FURTHER_REGIONS } from '../data/data-directory.js';
import { type ClusterHandle, planLocalCluster } from '../local-cluster.js';
import { portCountOf } from '../plan/cluster-plan.js';
import { RegionGroup } from './region-group.js';

export interface RegionOptions extends ClusterOptions {
  /** 1 to 3. */
  readonly regions: number;
  /** The round trip between two regions. */
  readonly regionDelayMs: number;
}

export interface LocalRegions {
  readonly regions: readonly ClusterHandle[];
  /** Starts the regions, and links those that are new. Stops all regions if that fails. */
  launch(): Promise<void>;
  stop(): Promise<unknown>;
  stopAtOnce(): Promise<unknown>;
}

/** The port blocks of the regions are a multiple of this apart, with room for ten more store nodes in each. */
const PORT_STRIDE = 100;
const SPARE_PORTS = 30;

/**
 * Returns the requested number of regions, which defaults to the number that the data directory contains.
 * @throws CommandError if the directory contains more regions than requested
 */
export function regionCountFor(requested: Pick<ClusterConfiguration, 'dataDirectory' | 'fresh' | 'regions'>): number {
  const { dataDirectory, fresh, regions } = requested;
  const last = fresh ? -1 : FURTHER_REGIONS.findLastIndex((name) => existsSync(path.join(dataDirectory, name, CLUSTER_FILE)));
  const existing = last + 2;
  if (regions === undefined || regions >= existing) return regions ?? existing;
  throw new CommandError(
    `${dataDirectory} contains ${existing} regions, not ${regions}: omit --regions, ` +
      `or unlink ${FURTHER_REGIONS[last]} and delete ${path.join(dataDirectory, FURTHER_REGIONS[last]!)}`,
  );
}

/** Resolves when every region serves. */
export async function startRegions(options: RegionOptions): Promise<readonly ClusterHandle[]> {
  const opened = await openRegions(options);
  await opened.launch();
  return opened.regions;
}

/**
 * Opens the regions without starting a process.
 * @throws CommandError if a region cannot be opened, in which case all are closed again
 */
export async function openRegions(options: RegionOptions): Promise<LocalRegions> {
  const output = options.output ?? plainOutput(() => {});
  const regions: ClusterHandle[] = [];
  const stop = (): Promise<unknown> => Promise.all(regions.map((region) => region.stop()));
  const orStop = (step: () => Promise<void>): Promise<void> =>
    step().catch(async (error: unknown) => {
      await stop();
      throw error;
    });
  await orStop(async () => {
    if (options.regions === 1) regions.push(await planLocalCluster(options));
    else await planRegions(options, output, regions);
    for (const region of regions) await region.listen();
  });
  // The gateways of an additional region start only after all regions are linked, which needs the store nodes of all of them.
  const launchFrom = async (index: number): Promise<void> =>
    regions[index]?.launch((_, signal) =>
      index + 1 < regions.length
        ? launchFrom(index + 1)
        : joinRegions(
            regions.map(({ connection }) => connection),
            output,
            signal,
          ),
    );
  const launch = (): Promise<void> => regions[0]!.launch().then(() => launchFrom(1));
  return {
    regions,
    launch: () => orStop(launch),
    stop,
    stopAtOnce: () => Promise.all(regions.map((region) => region.stopAtOnce())),
  };
}

/** Adds each region to `planned` as soon as it holds resources. */
async function planRegions(options: RegionOptions, output: Output, planned: ClusterHandle[]): Promise<void> {
  if (options.cassandra || options.migration) throw new CommandError('a local cluster with regions needs the built-in engine');
  // Only the first region loads data. The others receive it by replication.
  const { preload: _preload, load: _load, ...shared } = options;
  const group = new RegionGroup();
  const environment = {
    ...(options.environment ?? process.env),
    TRIPTYCH_REGION_DELAY_MS: String(Math.round(options.regionDelayMs / 2)),
  };
  const outputOf = (name: () => string | undefined): Output => {
    const labelled = (line: string): string => (name() === undefined ? line : `${name()}: ${line}`);
    return { ...output, print: (line) => output.print(labelled(line)), warn: (line) => output.warn(labelled(line)) };
  };
  // An existing cluster keeps its name, which is known only after its directory has been opened.
  const firstOutput = outputOf(() => group.regions[0]?.name);
  const first = await planLocalCluster({ region: 'region-1', ...options, group, environment, output: firstOutput });
  planned.push(first);
  const stride = PORT_STRIDE * Math.ceil((portCountOf(options) + SPARE_PORTS) / PORT_STRIDE);
  for (const region of FURTHER_REGIONS.slice(0, options.regions - 1)) {
    const dataDirectory = path.join(first.dataDirectory, region);
    shareKeys(first.dataDirectory, dataDirectory);
    const port = options.port === 0 ? 0 : options.port + stride * planned.length;
    const inherited = {
      storeId: first.storeId,
      auth: first.hasAuth,
      tls: options.tls ?? first.status().tls ?? 'off',
      fresh: false,
    };
    const own = { region, dataDirectory, port, output: outputOf(() => region) };
    planned.push(await planLocalCluster({ ...shared, group, environment, ...inherited, ...own }));
  }
  for (const { tls } of group.regions) for (const other of group.regions) if (other.tls !== tls) tls.certifyFor(other.tls);
}

/** Tokens and cursors are valid in every region only if all regions have the same keys. */
function shareKeys(from: string, to: string): void {
  mkdirSync(to, { recursive: true, mode: 0o700 });
  for (const name of [SECRET_FILE, PRIVATE_KEY_FILE])
    if (existsSync(path.join(from, name)) && !existsSync(path.join(to, name)))
      copyFileSync(path.join(from, name), path.join(to, name));
}

/**
 * Links the new regions, and waits until they serve. The first region's existing links are reapplied, which gives both sides
 * the ports of this run. A link that an operator has removed stays removed.
 * @param regions whose store nodes are listening
 * @throws CommandError if a new region cannot be linked. Any other failure is only a warning.
 */
async function joinRegions(regions: readonly ClusterConnection[], output: Output, signal: AbortSignal): Promise<void> {
  const views = await Promise.all(regions.map((region) => requireRegions(region).catch(() => null)));
  const lists = (at: number, other: number): boolean =>
    views[at]?.links.some(({ clusterId }) => clusterId === views[other]?.clusterId) ?? false;
  const isNew = (at: number): boolean => views[at]?.state !== 'serving';
  const linked = regions.filter((_, at) => at === 0 || isNew(at) || (lists(0, at) && lists(at, 0)));
  if (linked.length === 1) return;
  await linkRegions(linked, output, { signal }).catch((error: Error) => {
    if (signal.aborted || regions.some((_, at) => isNew(at))) throw error;
    output.warn(`warning: the regions may not reach each other if their ports have changed: ${error.message}`);
  });
}
