import { TriptychError, zoneId } from '@app/contracts';
import { LiveSettings } from '@app/settings';
import { expect, it } from 'vitest';
import { TOKEN_CALLER } from '@app/admin-api';
import { Readiness } from '../health/readiness.js';
import { testGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { adminState } from './admin-state.js';

it("the admin state has the gateway's identity, readiness, requests served and store connection", async () => {
  const gateway = await testGateway({ obstacle: () => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few') });
  const url = await gateway.listen();
  for (const path of ['/v1/users/ada/favorites', '/nowhere', '/nowhere']) await (await fetch(url + path)).text();
  const route = adminState({
    ...gateway,
    process: { name: 'gateway-a', zone: zoneId('zone-a'), release: '0.1.0-5f1c09a' },
    application: 'shop@1.2.0',
    isEmbedded: false,
    connection: { state: () => ({ epoch: 7, circuits: { a1: 'open' } }) as never, tlsState: () => null },
    monitor: { status: () => ({ notReadyReason: 'too few', problems: [], handshakeFailures: [] }) },
    followers: () => [],
    settings: new LiveSettings(),
    isOpen: true,
    isOpenByChoice: false,
    readiness: gateway.app.get(Readiness),
  });
  expect(route.handle(undefined, {}, TOKEN_CALLER)).toEqual({
    gateway: 'gateway-a',
    usesCassandra: false,
    isOpen: true,
    isOpenByChoice: false,
    declaredLimits: [],
    followers: [],
    wallMs: expect.any(Number),
    startedAtMs: performance.timeOrigin,
    release: '0.1.0-5f1c09a',
    application: 'shop@1.2.0',
    isEmbedded: false,
    tls: null,
    zone: 'zone-a',
    draining: false,
    cache: null,
    drained: false,
    clientRequests: 1,
    settingsVersion: null,
    obstacle: 'STORE_QUORUM_UNAVAILABLE',
    notReadyReason: 'too few',
    problems: [],
    handshakeFailures: [],
    requests: { inFlight: 0, answered: { '2xx': 1, '4xx': 2 }, abandoned: 0 },
    latencies: { '2xx': { lowestMs: 0.1, perDoubling: 8, counts: [1] }, '4xx': { lowestMs: 0.1, perDoubling: 8, counts: [2] } },
    admission: expect.objectContaining({ limit: 16, inFlight: 0, latenessMs: 0 }),
    store: { epoch: 7, circuits: { a1: 'open' } },
  });
  await gateway.close();
});
