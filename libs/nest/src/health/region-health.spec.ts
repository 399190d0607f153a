import { lastValueFrom } from 'rxjs';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { TriptychError } from '@app/contracts';
import { changeSettings, followSettings, LiveSettings } from '@app/settings';
import { SeededRandom } from '@app/time';
import { EventListener } from '../../../../apps/gateway/src/testing/event-listener.js';
import { testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';

let gateway: TestGateway;
let unavailable: TriptychError | null;
let setDrained: (text: 'on' | null) => Promise<void>;

beforeEach(async () => {
  const settings = new LiveSettings();
  unavailable = null;
  gateway = await testGateway({ settings, obstacle: () => unavailable });
  const ports = { store: gateway.store, clock: gateway.clock, random: new SeededRandom(1), copies: 3 };
  const following = followSettings(settings, ports).subscribe();
  setDrained = async (drained) => {
    const { version } = await lastValueFrom(changeSettings({ set: { drained }, by: 'ann' }, ports));
    await until(() => settings.version === version);
  };
  return () => following.unsubscribe();
});
afterEach(() => gateway.close());

const statusOf = async (path: string): Promise<number> => (await gateway.ask('GET', path)).status;

it('the health of a region fails while the gateway has no quorum', async () => {
  expect(await statusOf('/health/region')).toBe(200);
  unavailable = new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few store nodes can be reached');
  expect((await gateway.ask('GET', '/health/region')).body).toMatchObject({ status: 503, code: 'STORE_QUORUM_UNAVAILABLE' });
});

it('a drained region fails its health check, but remains ready and serves requests on connections that it then closes', async () => {
  const add = async () => {
    const { status, headers } = await gateway.ask('PUT', '/v1/users/ann/favorites/heat-1995');
    return [status, headers['connection'], headers['served-by']!.split('; ').filter((part) => part === 'drained=yes').length];
  };
  await setDrained('on');
  expect((await gateway.ask('GET', '/health/region')).body).toMatchObject({
    status: 503,
    code: 'STORE_DRAINING',
    title: 'Draining',
    detail: 'this region is drained',
  });
  expect([await statusOf('/health/ready'), await add()]).toEqual([200, [200, 'close', 1]]);
  await setDrained(null);
  expect([await statusOf('/health/region'), await add()]).toEqual([200, [200, 'keep-alive', 0]]);
});

it('a drain ends the open event streams, and a later stream ends after ten seconds', async () => {
  const url = `${await gateway.listen()}/v1/users/ann/favorites/events`;
  const before = new EventListener(url);
  await until(() => before.events.length === 1);
  await setDrained('on');
  await until(() => before.ending === 'end');

  const after = new EventListener(url);
  await until(() => after.events.length === 1);
  gateway.clock.advance(9_000);
  await gateway.ask('PUT', '/v1/users/ann/favorites/heat-1995');
  await until(() => after.events.length === 2);
  gateway.clock.advance(1_000);
  await until(() => after.ending !== null);
  expect(after.ending).toBe('end');
});
