import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { nodeId, TriptychError, zoneId } from '@app/contracts';
import { NOT_MIGRATING } from '@app/migration';
import { LatencyHistogram } from '@app/time';
import { Drain } from '../http/drain.js';
import { ProtectedServices } from '../services/protected-services.js';
import { lacks } from '../../../../test/support/capability.js';
import { NO_PROMETHEUS, promtool } from '../../../../test/support/prometheus.js';
import { testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { AchievedLevels } from './achieved-levels.js';
import { gatewayMetrics, type GatewayFigures } from './gateway-metrics.js';

const shadow = { done: 3, failed: 1, skipped: 0, different: 2, latencies: new LatencyHistogram() };
shadow.latencies.record(7);
const totals = { success: 5, failure: 1, timeout: 0, mistake: 0, cancelled: 2, rejected: 0 };
const store: GatewayFigures['store'] = () => ({
  nodes: [
    { node: nodeId('a1'), zone: zoneId('zone-a'), address: '10.0.0.1:1', connection: 'up', late: false },
    { node: nodeId('b1'), zone: zoneId('zone-b'), address: '10.0.0.2:1', connection: 'down', late: false },
  ],
  attempts: { requests: 10, attempts: 13, failovers: 1, hedges: 2, overtaken: 1, uncertainWrites: 0, begunAnew: 0 },
  circuits: [
    {
      circuit: 'store-read/b1',
      machine: 'own',
      state: 'open',
      inFlight: 0,
      window: { calls: 3, failures: 3, slowCalls: 0 },
      totals,
    },
  ],
});

let gateway: TestGateway;
let url: string;
beforeEach(async () => {
  gateway = await testGateway();
  url = await gateway.listen();
});
afterEach(() => gateway.close());

function metrics(): string {
  const { counters, admission, app } = gateway;
  const names = { role: 'gateway', node: 'gateway-a', zone: 'zone-a', clusterId: 'c', release: null };
  return gatewayMetrics({
    names,
    isReady: () => true,
    counters,
    levels: app.get(AchievedLevels),
    admission,
    services: app.get(ProtectedServices),
    store,
    settings: { version: 7 },
    migration: { plan: { ...NOT_MIGRATING, serving: 'new' }, shadow: { reads: shadow, writes: shadow } },
    tls: () => ({ mode: 'required', validUntil: '2027-01-01T00:00:00.000Z', failure: null, unprotectedConnections: 0 }),
  });
}

async function ask(path: string, method = 'GET', headers: Record<string, string> = {}): Promise<number> {
  const answer = await fetch(url + path, { method, headers });
  await answer.text();
  return answer.status;
}

describe('the metrics of a gateway', () => {
  it('count requests by route and status, and never name a user or a film', async () => {
    for (const user of ['ann', 'bob']) await ask(`/v1/users/${user}/favorites/alien-1979`, 'PUT');
    for (const path of ['/v1/users/ann/favorites', '/v1/users/ann/favorites?limit=0', '/v1/users/ann/nothing', '/secret'])
      await ask(path);
    const text = metrics();
    expect(text).toContain(
      'triptych_http_requests_total{method="PUT",route="/v1/users/:userId/favorites/:filmId",status="200"} 2\n',
    );
    expect(text).toContain('triptych_http_requests_total{method="GET",route="/v1/users/:userId/favorites",status="200"} 1\n');
    expect(text).toContain('triptych_http_requests_total{method="GET",route="/v1/users/:userId/favorites",status="400"} 1\n');
    expect(text).toContain('triptych_http_requests_total{method="",route="",status="404"} 2\n');
    expect(text).toContain(
      'triptych_http_request_duration_seconds_count{method="PUT",route="/v1/users/:userId/favorites/:filmId",status="200"} 2\n',
    );
    expect(text).not.toMatch(/\b(ann|bob|alien|secret)\b/);
  });

  it.each([[{ accept: 'text/event-stream' }], [{}]])(
    'count an event stream with %j as no request, error or latency',
    async (headers) => {
      // Node closes the stream of a response that is garbage collected, so the test keeps the readers.
      const open = async () => (await fetch(`${url}/v1/users/ann/favorites/events`, { headers })).body!.getReader();
      const streams = await Promise.all(Array.from({ length: 10 }, open));
      expect(metrics()).toContain('triptych_event_streams_open 10\n');
      const whileOpen = metrics();
      // The devices close half of the streams, and the gateway ends the others.
      for (const stream of streams.splice(5)) await stream.cancel();
      await expect.poll(metrics).toContain('triptych_event_streams_open 5\n');
      gateway.app.get(Drain).endStreams();
      for (const stream of streams) while (!(await stream.read()).done);
      await expect.poll(metrics).toContain('triptych_event_streams_open 0\n');
      expect(gateway.counters.counts()).toEqual({ inFlight: 0, answered: {}, abandoned: 0 });
      expect(gateway.counters.latencies()).toEqual({});
      expect(metrics()).not.toContain('/events');
      expect(whileOpen).toContain('triptych_http_requests_in_flight 0\n');
      expect(whileOpen).toContain('triptych_service_calls_in_flight{dependency="favorites"} 0\n');
      // A region is not idle while streams arrive.
      expect(gateway.counters.clientRequests).toBe(10);
    },
  );

  it('count a request for a stream that is rejected with an error status', async () => {
    expect(await ask('/v1/users/a%20b/favorites/events', 'GET', { accept: 'text/event-stream' })).toBe(400);
    await expect.poll(() => gateway.counters.counts()).toEqual({ inFlight: 0, answered: { '4xx': 1 }, abandoned: 0 });
  });

  it('count a request that is refused before its route is reached', async () => {
    await gateway.close();
    gateway = await testGateway({
      authenticator: {
        identify: () => {
          throw new TriptychError('AUTHENTICATION_REQUIRED', 'no');
        },
        recall: () => null,
      },
    });
    url = await gateway.listen();
    expect(await ask('/v1/films')).toBe(401);
    expect(metrics()).toContain('triptych_http_requests_total{method="GET",route="/v1/films",status="401"} 1\n');
  });

  it('tell what each consistency level achieved', () => {
    const replicas = [nodeId('a1'), nodeId('b1')];
    const counted = new AchievedLevels();
    for (const repaired of [true, false]) counted.count({ level: 'QUORUM', fallback: false, replicas, repaired, hedged: false });
    counted.count({ level: 'ONE', fallback: true, replicas: [nodeId('a1')], repaired: false, hedged: true });
    counted.count({ level: 'ONE', fallback: false });
    gateway.app.get(AchievedLevels).byLevel.clear();
    for (const [level, counts] of counted.byLevel) gateway.app.get(AchievedLevels).byLevel.set(level, counts);
    const text = metrics();
    expect(text).toContain('triptych_answers_total{level="quorum",replicas="2",fallback="no"} 2\n');
    expect(text).toContain('triptych_answers_total{level="one",replicas="1",fallback="yes"} 1\n');
    expect(text).toContain('triptych_answers_total{level="one",replicas="0",fallback="no"} 1\n');
    expect(text).toContain('triptych_read_repairs_total{level="quorum"} 1\n');
    expect(text).toContain('triptych_read_hedges_total{level="one"} 1\n');
  });

  it('count the level of every answer about a list', async () => {
    gateway.app.get(AchievedLevels).byLevel.clear();
    await ask('/v1/users/ann/favorites/alien-1979', 'PUT');
    await ask('/v1/users/ann/favorites');
    const answers = [...metrics().matchAll(/^triptych_answers_total\{.*\} (\d+)$/gm)].map(([, count]) => Number(count));
    expect(answers.reduce((sum, count) => sum + count, 0)).toBe(2);
  });

  it('have the state of each circuit, and whether each store node is reached', () => {
    const text = metrics();
    expect(text).toContain('triptych_circuit_state{dependency="store-read",peer="b1",state="open"} 1\n');
    expect(text).toContain('triptych_circuit_state{dependency="store-read",peer="b1",state="closed"} 0\n');
    expect(text).toContain('triptych_circuit_state{dependency="favorites",state="closed"} 1\n');
    expect(text).toContain('triptych_circuit_calls_total{dependency="store-read",peer="b1",outcome="failure"} 1\n');
    expect(text).toContain('triptych_store_node_reachable{peer="a1"} 1\ntriptych_store_node_reachable{peer="b1"} 0\n');
    expect(text).toContain('triptych_tls_certificate_expiry_timestamp_seconds 1798761600\n');
  });

  it('have the fallbacks and the concurrency of each service', () => {
    const text = metrics();
    for (const name of ['fallbacks_total', 'calls_in_flight', 'calls_saturated_total'])
      expect(text).toContain(`triptych_service_${name}{dependency="ratings"} 0\n`);
  });

  it.skipIf(lacks('prometheus', NO_PROMETHEUS))('follow the naming rules of Prometheus', async () => {
    await ask('/v1/users/ann/favorites/alien-1979', 'PUT');
    expect(promtool(['check', 'metrics'], metrics())).toEqual({ ok: true, said: '' });
  });
});
