import { TriptychError } from '@app/contracts';
import { FakeServices } from '@app/films/testing';
import { systemClock } from '@app/time';
import CircuitBreaker from 'opossum';
import { expect, it, vi } from 'vitest';
import { TOKEN_CALLER } from '@app/admin-api';
import { servicesState } from '@app/nest/admin/services-state';
import { ServiceLayer } from './service-layer.js';
import { testGateway } from '../testing/test-gateway.js';

it('a failing service opens its opossum circuit, which the admin state shows and the gateway stops', async () => {
  const opened = vi.spyOn(CircuitBreaker.prototype, 'open');
  const shutDown = vi.spyOn(CircuitBreaker.prototype, 'shutdown');
  const fakes = new FakeServices(systemClock);
  const gateway = await testGateway({ clock: systemClock, services: fakes.services });
  const circuits = () =>
    (servicesState(gateway.app.get(ServiceLayer).protection).handle(undefined, {}, TOKEN_CALLER) as any).circuits;
  expect(circuits().map(({ circuit, machine, state }: any) => [circuit, machine, state])).toEqual(
    ['films', 'favorites', 'bookmarks', 'ratings', 'rows'].map((name) => [name, 'opossum', 'closed']),
  );

  fakes.failing('rows', { error: new TriptychError('WIRE_UNREACHABLE', 'nobody listens', {}) });
  while (circuits().every(({ state }: any) => state === 'closed'))
    expect((await gateway.ask('GET', '/v1/users/ada/home')).status).toBe(200);
  expect(circuits().filter(({ state }: any) => state !== 'closed')).toMatchObject([
    { circuit: 'rows', machine: 'opossum', state: 'open' },
  ]);
  expect(opened).toHaveBeenCalled();

  await gateway.close();
  expect(shutDown).toHaveBeenCalledTimes(5);
  vi.restoreAllMocks();
});
