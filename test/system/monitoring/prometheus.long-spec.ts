/**
 * A real Prometheus with the shipped alerts scrapes a cluster. An ordinary run raises no alert, the loss of a zone raises one that says what to
 * do, and every query of the dashboard has data. A collector receives the traces.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { freePortBlock } from '../../../libs/local-cluster/src/plan/free-ports.js';
import { ROOT } from '../../repository/source-tree.js';
import { lacks } from '../../support/capability.js';
import { eventually, localCluster, type LocalCluster } from '../../support/local-cluster.js';
import { NO_PROMETHEUS } from '../../support/prometheus.js';
import { shippedQueries } from './shipped-queries.js';
import { TraceCollector } from './trace-collector.js';

const HOST = '127.0.0.1';
const SCRAPE_SECONDS = 2;
/** How long something must be wrong before the alert for it, instead of two minutes. */
const PATIENCE_SECONDS = 16;
const WITHIN_MS = 120_000;

interface Alert {
  readonly state: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
}

let directory: string;
let cluster: LocalCluster;
let collector: TraceCollector;
let prometheus: ChildProcess | undefined;
let url: string;
let isOver = false;
let load: Promise<void> | undefined;

async function api<T>(call: string): Promise<T> {
  const answer = await fetch(`${url}/api/v1/${call}`);
  return ((await answer.json()) as { data: T }).data;
}

async function valuesOf(query: string): Promise<number[]> {
  const { result } = await api<{ result: readonly { readonly value: readonly [number, string] }[] }>(
    `query?query=${encodeURIComponent(query)}`,
  );
  return result.map(({ value }) => Number(value[1]));
}

const firing = async (): Promise<Alert[]> =>
  (await api<{ alerts: Alert[] }>('alerts')).alerts.filter(({ state }) => state === 'firing');

/** One device after the other adds a film, reads its list and opens its home page, through zones that stay. */
async function useCluster(): Promise<void> {
  for (let turn = 0; !isOver; turn++) {
    const user = `${cluster.gateway(turn % 2 === 0 ? 'a' : 'c')}/v1/users/user-${turn % 20}`;
    for (const [method, at] of [
      ['PUT', `favorites/film-${turn}`],
      ['GET', 'favorites'],
      ['GET', 'home'],
    ] as const) {
      await fetch(`${user}/${at}`, { method, signal: AbortSignal.timeout(5_000) }).then(
        (answer) => answer.text(),
        () => {},
      );
    }
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

describe.skipIf(lacks('prometheus', NO_PROMETHEUS))('a cluster watched by Prometheus', () => {
  beforeAll(async () => {
    collector = await TraceCollector.listen();
    cluster = await localCluster({
      nodesPerZone: 1,
      environment: { ...process.env, OTEL_EXPORTER_OTLP_ENDPOINT: collector.url, OTEL_TRACES_SAMPLER_ARG: '0' },
    });
    directory = mkdtempSync(path.join(tmpdir(), 'prometheus-'));
    const [before, after] = readFileSync(path.join(ROOT, 'monitoring/alerts.yml'), 'utf8').split('alert: FavoritesAtRisk');
    writeFileSync(
      path.join(directory, 'alerts.yml'),
      `${before}alert: FavoritesAtRisk${after!.replace('for: 2m', `for: ${PATIENCE_SECONDS}s`)}`,
    );
    const settings = {
      global: { scrape_interval: `${SCRAPE_SECONDS}s`, evaluation_interval: `${SCRAPE_SECONDS}s` },
      rule_files: ['alerts.yml'],
      scrape_configs: [
        { job_name: 'triptych', file_sd_configs: [{ files: [path.join(cluster.dataDirectory, 'metrics-targets.json')] }] },
      ],
    };
    // JSON is YAML.
    writeFileSync(path.join(directory, 'prometheus.yml'), JSON.stringify(settings));
    const port = await freePortBlock(HOST, 1);
    url = `http://${HOST}:${port}`;
    const flags = [
      `--config.file=${directory}/prometheus.yml`,
      `--storage.tsdb.path=${directory}/data`,
      `--web.listen-address=${HOST}:${port}`,
      '--log.level=warn',
    ];
    prometheus = spawn('prometheus', flags, { stdio: 'inherit' });
    load = useCluster();
  });

  afterAll(async () => {
    isOver = true;
    await load;
    if (prometheus !== undefined && prometheus.exitCode === null) {
      prometheus.kill('SIGKILL');
      await once(prometheus, 'exit');
    }
    await cluster.end();
    collector.close();
    rmSync(directory, { recursive: true, force: true });
  });

  it('is followed by one trace from the device to the disks of all replicas', async () => {
    const traceId = '4bf92f3577b34da6a3ce929d0e0e4736';
    const device = '00f067aa0ba902b7';
    const answer = await fetch(`${cluster.gateway('a')}/v1/users/ann/favorites/traced`, {
      method: 'PUT',
      headers: { traceparent: `00-${traceId}-${device}-01` },
    });
    expect([answer.status, answer.headers.get('trace-id')]).toEqual([200, traceId]);
    const spansOf = (name: string) => collector.spans.filter((span) => span.traceId === traceId && span.name === name);
    // The coordinator writes to its own disk within its span; the others answer once the change is on theirs.
    await vi.waitFor(() => expect(spansOf('store.peer').length).toBeGreaterThanOrEqual(2), WITHIN_MS);
    const requests = () => spansOf('PUT /v1/users/:userId/favorites/:filmId');
    await vi.waitFor(() => expect([requests().length, spansOf('store.commit').length > 0]).toEqual([1, true]), WITHIN_MS);
    const [request] = requests();
    // More than one if the first coordinator was late.
    const commits = () => spansOf('store.commit');
    const replicas = () => spansOf('store.peer').filter(({ parent }) => commits().some(({ spanId }) => spanId === parent));
    // Each process exports its spans on its own schedule.
    const instances = () => new Set([...commits(), ...replicas()].map(({ instance }) => instance));
    await expect.poll(instances, { timeout: WITHIN_MS }).toEqual(new Set(['a1', 'b1', 'c1']));
    expect([request!.parent, ...commits().map(({ parent }) => parent)]).toEqual([
      device,
      ...commits().map(() => request!.spanId),
    ]);
  });

  it('raises no alert in an ordinary run, and one when a zone is lost, which says what to start', async () => {
    // Long enough for an alert that were wrong to be raised.
    const scrapes = PATIENCE_SECONDS / SCRAPE_SECONDS + 3;
    const watched = `count(count_over_time(up{job="triptych"}[10m]) >= ${scrapes})`;
    await eventually(
      async () => (await valuesOf(watched).catch(() => []))[0] === cluster.processes.length + 1,
      WITHIN_MS,
      'Prometheus scrapes every process and the supervisor',
    );
    expect(await valuesOf('ALERTS{alertstate="firing"}')).toEqual([]);
    const { groups } = await api<{ groups: { rules: { name: string; health: string }[] }[] }>('rules');
    expect(groups.flatMap(({ rules }) => rules).filter(({ health }) => health !== 'ok')).toEqual([]);

    await cluster.kill('zone-b');
    // After a scrape has timed out, the description names that process too, until the next scrape.
    await expect
      .poll(firing, { timeout: WITHIN_MS })
      .toMatchObject([
        {
          labels: { alertname: 'FavoritesAtRisk', severity: 'page' },
          annotations: { description: 'Start b1, gateway-b. Do not stop any other process until this alert clears.' },
        },
      ]);
  });

  it('shows data in every panel', async () => {
    for (const { panel, query } of shippedQueries()) {
      const now = query.replaceAll('$__rate_interval', '1m');
      // This cluster has no linked regions and no cache, so it can only show that those queries are valid.
      if (/triptych_(region|cache)_/.test(now)) {
        expect(await valuesOf(now), panel).toEqual([]);
        continue;
      }
      await vi.waitFor(
        async () => expect(await valuesOf(now), `${panel}: ${now}`).toContainEqual(expect.toSatisfy(Number.isFinite)),
        WITHIN_MS,
      );
    }
  });
});
