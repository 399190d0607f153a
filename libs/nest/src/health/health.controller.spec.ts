import { ClusterState, RESTORE_PENDING } from '@app/cluster-agent';
import { TriptychError } from '@app/contracts';
import { systemClock } from '@app/time';
import { afterEach, describe, expect, it } from 'vitest';
import { Listener } from '../http/listener.js';
import { testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { Readiness } from './readiness.js';

let gateway: TestGateway;
afterEach(() => gateway.close());

describe('the health of a gateway', () => {
  it('is live while the process runs, and ready if the store is available', async () => {
    let unavailable: TriptychError | null = new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no ring yet', { needed: 2, alive: 0 });
    gateway = await testGateway({ obstacle: () => unavailable });
    const live = await gateway.ask('GET', '/health/live');
    expect([live.status, live.body]).toEqual([200, { status: 'live', zone: 'zone-a', gateway: 'gateway-a' }]);
    const notReady = await gateway.ask('GET', '/health/ready');
    expect([notReady.status, notReady.body.code, notReady.body.needed]).toEqual([503, 'STORE_QUORUM_UNAVAILABLE', 2]);
    unavailable = null;
    expect((await gateway.ask('GET', '/health/ready')).status).toBe(200);
  });

  it('keeps its pod ready after it has lost its quorum, for as long as it can serve reads at one', async () => {
    const reaching = (alive: number) => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few', { needed: 2, alive });
    let unavailable: TriptychError | null = reaching(1);
    gateway = await testGateway({ obstacle: () => unavailable });
    const podWith = (next: TriptychError | null) => (
      (unavailable = next),
      gateway.app.get(Readiness).podNotReadyReason()?.message
    );
    expect([reaching(1), null, reaching(1), reaching(0)].map(podWith)).toEqual(['too few', undefined, undefined, 'too few']);
    gateway.drain.announce(5_000, () => {});
    expect(podWith(reaching(1))).toBe('this gateway is shutting down');
  });

  it('is not ready while it rejects new connections', async () => {
    gateway = await testGateway();
    gateway.app.get(Listener).unavailableReason = () => new TriptychError('GATEWAY_OVERLOADED', 'too many connections are open');
    expect(gateway.app.get(Readiness).notReadyReason()?.code).toBe('GATEWAY_OVERLOADED');
    expect(gateway.app.get(Readiness).podNotReadyReason()).toBeNull();
    expect((await gateway.ask('PUT', '/v1/users/ann/favorites/heat-1995')).status).toBe(200);
  });

  it('is not ready before a drain, while requests are still served, so that load balancers turn away first', async () => {
    gateway = await testGateway();
    let isDrainDue = false;
    gateway.drain.announce(5_000, () => (isDrainDue = true));
    expect((await gateway.ask('GET', '/health/ready')).body.code).toBe('STORE_DRAINING');
    expect((await gateway.ask('PUT', '/v1/users/ann/favorites/heat-1995')).status).toBe(200);
    gateway.clock.advance(4_999);
    expect(isDrainDue).toBe(false);
    gateway.clock.advance(1);
    expect(isDrainDue).toBe(true);
  });

  it('is not ready and rejects requests for lists until a restore is done', async () => {
    const state = new ClusterState({}, systemClock);
    gateway = await testGateway({ agent: { state } });
    const remove = () => gateway.ask('DELETE', '/v1/users/ann/favorites/heat-1995');
    for (const pending of ['awaited', 'running'] as const) {
      state.set({ restore: { state: pending } });
      for (const { status, body } of [await remove(), await gateway.ask('GET', '/health/ready')])
        expect([status, body.reasonCode, body.detail]).toEqual([503, 'restore-pending', RESTORE_PENDING]);
      expect((await gateway.ask('GET', '/health/live')).status).toBe(200);
    }
    state.set({ restore: { state: 'done' } });
    expect([(await remove()).status, (await gateway.ask('GET', '/health/ready')).status]).toEqual([204, 200]);
  });

  it('is live but not ready during a drain', async () => {
    gateway = await testGateway();
    gateway.drain.begin(gateway.app.getHttpServer(), () => {});
    const ready = await gateway.ask('GET', '/health/ready');
    expect([ready.status, ready.body.code]).toEqual([503, 'STORE_DRAINING']);
    expect((await gateway.ask('GET', '/health/live')).status).toBe(200);
  });
});
