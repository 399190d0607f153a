import { TriptychError } from '@app/contracts';
import { expect, it } from 'vitest';
import { testGateway } from '../testing/test-gateway.js';
import { adminState } from './admin-state.js';

it("the admin state has the gateway's identity, readiness, requests served and store connection", async () => {
  const gateway = await testGateway({
    obstacle: () => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few'),
    storeState: () => ({ epoch: 7, circuits: { a1: 'open' } }),
  });
  const url = await gateway.listen();
  for (const path of ['/v1/users/ada/favorites', '/nowhere', '/nowhere']) await (await fetch(url + path)).text();
  expect(adminState(gateway.ports, gateway.drain, gateway.counters, gateway.admission).handle(undefined, {})).toEqual({
    gateway: 'gateway-a',
    release: '0.1.0-5f1c09a',
    tls: null,
    zone: 'zone-a',
    draining: false,
    settingsVersion: null,
    obstacle: 'STORE_QUORUM_UNAVAILABLE',
    requests: { inFlight: 0, answered: { '2xx': 1, '4xx': 2 }, abandoned: 0 },
    latencies: { '2xx': { lowestMs: 0.1, perDoubling: 8, counts: [1] }, '4xx': { lowestMs: 0.1, perDoubling: 8, counts: [2] } },
    admission: expect.objectContaining({ limit: 16, inFlight: 0, latenessMs: 0 }),
    store: { epoch: 7, circuits: { a1: 'open' } },
  });
  await gateway.close();
});
