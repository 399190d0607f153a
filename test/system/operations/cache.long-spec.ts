/** One local cluster with real memcached processes, operated through the command line. The tests run in order. */
import { execFile } from 'node:child_process';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { DrillReport } from '../../../apps/drill/src/report/drill-report.js';
import type { CacheZoneStatus } from '../../../libs/cluster/cluster-admin/status/cache-status.js';
import { eventually, localCluster, type LocalCluster } from '../../support/local-cluster.js';
import { lacksMemcached, startMemcached } from '../../support/memcached.js';

const WITHIN_MS = 30_000;

describe.skipIf(lacksMemcached())('a cluster with a cache in each zone', { timeout: 240_000 }, () => {
  let cluster: LocalCluster;
  let films = 0;

  /** Returns the standard output, whatever the exit code. */
  const triptych = (...args: string[]): Promise<string> =>
    new Promise((resolve, reject) =>
      execFile(
        process.execPath,
        [path.resolve('dist/apps/cli/main.js'), ...args, '--data', cluster.dataDirectory],
        { maxBuffer: 2 ** 26 },
        (error, output) => (error && output === '' ? reject(error) : resolve(output)),
      ),
    );
  const named = (name: string) => cluster.processes.find((one) => one.name === name)!;
  const addressOf = (zone: string): string => `127.0.0.1:${named(`cache-${zone}`).port}`;
  const metricsOf = async (zone: string): Promise<string> =>
    (await fetch(`http://127.0.0.1:${named(`gateway-${zone}`).metricsPort}/metrics`)).text();
  const untilEveryGateway = (line: RegExp): Promise<void> =>
    eventually(
      async () => (await Promise.all(['a', 'b', 'c'].map(metricsOf))).every((text) => line.test(text)),
      WITHIN_MS,
      String(line),
    );
  const nodeIs = (up: 0 | 1, address: string): RegExp =>
    new RegExp(`^triptych_cache_node_up{.*address="${address}".*} ${up}$`, 'm');
  const cacheStatus = async (zone: string, film: string): Promise<string | undefined> =>
    (await cluster.at(zone).get(`/v1/films/${film}/favorites-count`).expect(200)).headers['cache-status'];
  /** Repeats a miss in zone a, followed by a read in zone b. The first attempt can outrun the write to the other zones. */
  const untilZoneBSays = (result: string): Promise<void> =>
    eventually(
      async () => {
        const film = `film-new-${films++}`;
        expect(await cacheStatus('a', film)).toBe('favorites.count; fwd=miss');
        return (await cacheStatus('b', film))?.replace(/; ttl=\d$/, '') === `favorites.count; ${result}`;
      },
      WITHIN_MS,
      `zone b responds with ${result}`,
    );
  const zonesInStatus = async (): Promise<CacheZoneStatus[] | undefined> =>
    (JSON.parse(await triptych('status', '--json')) as { cache?: { zones: CacheZoneStatus[] } }).cache?.zones;

  beforeAll(async () => {
    cluster = await localCluster({ nodesPerZone: 1, hasCache: true });
    // On a busy machine, the default timeout would turn hits into misses.
    await triptych('settings', 'cache-timeout=1s');
    for (const zone of ['a', 'b', 'c']) await untilEveryGateway(nodeIs(1, addressOf(zone)));
  }, 240_000);
  afterAll(() => cluster?.end());

  it('serves in one zone what another zone has loaded, and counts it in the metrics', async () => {
    await untilZoneBSays('hit');
    expect(await metricsOf('a')).toMatch(
      new RegExp(`^triptych_cache_reads_total{app="favorites.count",result="miss"} ${films}$`, 'm'),
    );
    expect(await metricsOf('b')).toMatch(/^triptych_cache_reads_total{app="favorites.count",result="hit"} 1$/m);
    expect(await metricsOf('b')).toMatch(/^triptych_cache_lookups_total{cache_zone="zone-b",result="hit"} 1$/m);
  });

  it('reads from another zone while a cache is dead, and status names the node', async () => {
    expect(await triptych('process', 'kill', 'cache-b')).toBe('cache-b  killed\n');
    await untilEveryGateway(nodeIs(0, addressOf('b')));
    await untilZoneBSays('hit; detail=other-zone');
    const status = await triptych('status', '--wait', '1m');
    expect(status).toMatch(/^cache in zone-c: hit rate [\d.]+% in \d+ recent lookups?, 1 of 1 node up$/m);
    expect(status).toContain(`0 of 1 node up\n  ${addressOf('b')} is down for gateway-a, gateway-b, gateway-c: `);
    expect(status).toContain('verdict: survives the loss of any zone');
  });

  it('fills a write-only zone without reading from it, and measures how warm it is', async () => {
    await triptych('settings', 'cache-write-only=zone-b');
    await untilEveryGateway(/^triptych_cache_zone_write_only{cache_zone="zone-b"} 1$/m);
    await triptych('process', 'start', 'cache-b');
    await untilEveryGateway(nodeIs(1, addressOf('b')));
    await eventually(
      async () => {
        await untilZoneBSays('hit; detail=other-zone');
        return !/^triptych_cache_lookups_total{cache_zone="zone-b",result="hit"} 1$/m.test(await metricsOf('b'));
      },
      WITHIN_MS,
      'a lookup in the write-only zone hits',
    );
    const zone = (await zonesInStatus())![1]!;
    expect(zone).toMatchObject({ zone: 'zone-b', isWriteOnly: true, nodes: [{ address: addressOf('b'), downFor: [] }] });
    expect(zone.hitRate).toBeGreaterThan(0);
    await triptych('settings', 'cache-write-only=none');
    await untilZoneBSays('hit');
  });

  it('keeps its hit rate in the drill cache-zone-loss', async () => {
    const flags = '--brief --rate 60 --users 20 --list-size 5 --patience 3000 --json'.split(' ');
    const output = await triptych('drill', 'cache-zone-loss', ...flags, '--report', path.join(cluster.dataDirectory, 'report'));
    const { goals, figures, faultsOfTheDrill } = JSON.parse(output) as DrillReport;
    expect([goals.filter(({ passed }) => !passed), faultsOfTheDrill]).toEqual([[], []]);
    expect(goals.map(({ figure }) => figure)).toContain('cache.hitRateDrop');
    expect(figures['cache.otherZoneHits']).toBeGreaterThan(0);
  });

  it('moves to another node, and turns the cache off, without a restart', async ({ onTestFinished }) => {
    const replacement = await startMemcached();
    onTestFinished(() => replacement.kill());
    await triptych('settings', `cache-nodes=zone-a=${addressOf('a')} zone-b=${addressOf('b')}@${replacement.address}`);
    await untilEveryGateway(nodeIs(1, replacement.address));
    await cluster.kill('cache-b');
    await untilZoneBSays('hit');
    expect((await zonesInStatus())!.map(({ nodes }) => nodes.map(({ address }) => address))).toEqual([
      [addressOf('a')],
      [replacement.address],
      [],
    ]);

    await triptych('settings', 'cache-nodes=none');
    await untilEveryGateway(/^(?![^]*triptych_cache_)/);
    expect(await cacheStatus('b', 'heat-1995')).toBeUndefined();
    expect(await zonesInStatus()).toBeUndefined();
  });

  it('loses a cache with its zone', async () => {
    expect((await cluster.kill('zone-c')).map(({ name, text }) => `${name} ${text}`)).toContain('cache-c killed');
  });
});
