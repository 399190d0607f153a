import type { CircuitState, CircuitStatistics } from '@app/circuit';
import { TriptychError } from '@app/contracts';
import { expect, it, onTestFinished } from 'vitest';
import { RouteCounter } from '../admin/request-counters.js';
import { testGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { gatewayObservations, type GatewaySnapshot, serviceProblems } from './gateway-observations.js';

it('rejected requests are logged by cause, without ids from their path; successes and health checks are not', async () => {
  const gateway = await testGateway({ obstacle: () => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few') });
  const film = '/v1/users/ann/favorites/heat-1995';
  expect((await gateway.ask('PUT', film)).status).toBeLessThan(300);
  await gateway.ask('GET', '/health/ready');
  for (let count = 0; count < 5; count++) await gateway.ask('PUT', film, { headers: { consistency: 'most' } });
  await gateway.close();
  const cause = { code: 'LEVEL_UNKNOWN', status: 400, reason: expect.any(String) };
  const rejection = { level: 30, msg: 'request rejected', method: 'PUT', ...cause };
  expect(gateway.rejections).toMatchObject([
    { ...rejection, count: 1 },
    { ...rejection, count: 4 },
  ]);
  expect(JSON.stringify(gateway.rejections)).not.toContain('heat-1995');
});

it('the query string of an unknown path is not logged, because it may contain a token', async () => {
  const gateway = await testGateway();
  onTestFinished(() => gateway.close());
  await gateway.ask('GET', '/v1/favourites/events?access_token=secret');
  expect(gateway.rejections).toMatchObject([{ status: 404 }]);
  expect(JSON.stringify(gateway.rejections)).not.toContain('secret');
});

const line = (waited: number) => ({ waiting: 0, admitted: 0, refused: { 'line-full': 0, waited, deadline: 0 } });
const QUIET: GatewaySnapshot = {
  store: { nodes: [], circuits: [] },
  connections: new Map(),
  serviceCircuits: [],
  admission: {
    limit: 8,
    lines: { write: line(0), read: line(0), prefetch: line(0) },
    refusedLate: { write: 0, read: 0, prefetch: 0 },
    streams: { open: 0, refused: 0 },
  },
  routes: [],
};

it('a circuit is logged when it opens and closes, and not for each probe', () => {
  const observed = (state: CircuitState) => {
    const circuit = { circuit: 'films', state, window: { calls: 20, failures: 18, slowCalls: 0 } } as CircuitStatistics;
    return gatewayObservations({ ...QUIET, serviceCircuits: [circuit] })[0];
  };
  const fields = { circuit: 'films', reason: expect.stringContaining('18 failed') };
  expect(observed('open')).toMatchObject({ message: 'circuit opened', fields });
  expect(observed('half-open')).toEqual(observed('open'));
  expect(observed('closed')).toMatchObject({ state: 'closed', message: 'circuit closed', isNormal: true });
});

it('requests that admission or a rate limit rejects are counted by reason', () => {
  const route = new RouteCounter('', '');
  route.answered(429).count = 7;
  const admission = { ...QUIET.admission, lines: { ...QUIET.admission.lines, write: line(400) } };
  const observations = gatewayObservations({ ...QUIET, admission, routes: [route] });
  expect(observations.filter((one) => 'total' in one && one.total > 0)).toMatchObject([
    { total: 400, fields: { code: 'GATEWAY_OVERLOADED', priority: 'write', reason: expect.stringContaining('waited too long') } },
    { total: 7, fields: { code: 'TOO_MANY_REQUESTS' } },
  ]);
});

it('a service is a problem while its circuit is not closed, until its failed calls are old', () => {
  const problemsOf = (state: CircuitState, failures: number) =>
    serviceProblems([{ circuit: 'picks', state, window: { calls: failures, failures, slowCalls: 0 } } as CircuitStatistics]);
  for (const state of ['open', 'half-open'] as const)
    expect(problemsOf(state, 20)).toEqual([{ kind: 'service', detail: expect.stringContaining('the service picks') }]);
  expect([problemsOf('closed', 1), problemsOf('half-open', 0)]).toEqual([[], []]);
});
