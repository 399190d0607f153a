/** A local cluster for end-to-end tests: real processes, sockets and disks, in a temporary directory. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import supertest from 'supertest';
import { entriesIn } from '../../libs/local-cluster/src/supervisor/entries.js';
import type { ClusterOptions } from '../../libs/local-cluster/src/cluster-options.js';
import { startCluster, type ClusterHandle } from '../../libs/local-cluster/src/local-cluster.js';
import { type RegionOptions, startRegions } from '../../libs/local-cluster/src/regions/local-regions.js';
import { untilServed } from './patient-requests.js';
import { strictly } from './strict-requests.js';

export { concurrently } from '@app/runtime';

export interface LocalCluster extends ClusterHandle {
  /** Returns the URL of the gateway in zone a, b or c. */
  gateway(zone: string): string;
  readonly roundRobin: string;
  at(zone: string): ReturnType<typeof supertest>;
  /**
   * Returns the film ids of a list, read through a zone's gateway. The read is strict (strict-requests.ts), except at the
   * level `all`, which makes no claim of availability.
   */
  films(zone: string, user: string, level?: string): Promise<string[]>;
  /** Stops all processes and deletes the data, unless `keepData` is set. */
  end(options?: { keepData?: boolean }): Promise<void>;
}

export async function localCluster(options: Partial<ClusterOptions> = {}): Promise<LocalCluster> {
  const cluster = await startCluster(withDefaults(options));
  return withExtras(cluster, [cluster]);
}

/** Starts linked regions, by default two that are 100 ms apart. `end` of any region ends all of them. */
export async function localRegions(options: Partial<RegionOptions> = {}): Promise<LocalCluster[]> {
  const regions = await startRegions({ regions: 2, regionDelayMs: 100, ...options, ...withDefaults(options) });
  return regions.map((region) => withExtras(region, regions));
}

function withDefaults(options: Partial<ClusterOptions>): ClusterOptions {
  const programs = path.resolve('dist/apps');
  if (!existsSync(path.join(programs, 'cli/main.js'))) throw new Error('the programs are not built: npm run build');
  const dataDirectory = options.dataDirectory ?? mkdtempSync(path.join(tmpdir(), 'triptych-e2e-'));
  return {
    zones: 3,
    nodesPerZone: 2,
    port: 0,
    entries: entriesIn(programs),
    environment: { ...process.env, TRIPTYCH_LOG_LEVEL: 'info', TRIPTYCH_FAULTS: 'on' },
    ...options,
    dataDirectory,
  };
}

function withExtras(cluster: ClusterHandle, regions: readonly ClusterHandle[]): LocalCluster {
  const urlOf = (matches: (process: (typeof cluster.processes)[number]) => boolean): string => {
    const found = cluster.processes.find(matches);
    if (found === undefined) throw new Error('no such process');
    return `http://${found.host}:${found.port}`;
  };
  const gateway = (zone: string): string => urlOf(({ role, zone: of }) => role === 'gateway' && of === `zone-${zone}`);
  const at = (zone: string): ReturnType<typeof supertest> => supertest(gateway(zone));
  const extras = {
    gateway,
    at,
    roundRobin: urlOf(({ role }) => role === 'round-robin'),
    async films(zone: string, user: string, level = 'quorum'): Promise<string[]> {
      const films: string[] = [];
      let cursor: string | null = null;
      do {
        const query: string = cursor === null ? '' : `&cursor=${encodeURIComponent(cursor)}`;
        const read = (): supertest.Test =>
          at(zone).get(`/v1/users/${user}/favorites?limit=500${query}`).set('Consistency', level);
        const { status, body, text } = await (level === 'all' ? untilServed(read) : strictly(read));
        if (status !== 200) throw new Error(`gateway-${zone} responded to a read of ${user} at ${level} with ${status}: ${text}`);
        films.push(...(body.items as { filmId: string }[]).map(({ filmId }) => filmId));
        cursor = body.nextCursor as string | null;
      } while (cursor !== null);
      return films;
    },
    async end({ keepData = false } = {}): Promise<void> {
      await Promise.all(regions.map((region) => region.stop()));
      if (!keepData) rmSync(regions[0]!.dataDirectory, { recursive: true, force: true });
    },
  };
  return new Proxy(cluster as LocalCluster, {
    get: (target, name) => {
      if (name in extras) return extras[name as keyof typeof extras];
      const value = Reflect.get(target, name, target) as unknown;
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}

/**
 * Polls until `holds` returns true.
 * @throws Error after `withinMs`
 */
export async function eventually(holds: () => boolean | Promise<boolean>, withinMs: number, what: string): Promise<void> {
  const deadlineMs = performance.now() + withinMs;
  while (!(await holds())) {
    if (performance.now() > deadlineMs) throw new Error(`${what}: not within ${withinMs} ms`);
    await new Promise((resolve) => setTimeout(resolve, 25));
  }
}
