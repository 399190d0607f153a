/** How a drill chooses, writes and clears a declared list, against real gateways. */
import { Test } from '@nestjs/testing';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { checkHistory, HistoryRecorder } from '@app/history';
import { defineList } from '@app/services';
import { SeededRandom, systemClock } from '@app/time';
import { ListsModule } from '@app/nest/lists/lists.module';
import { createTestGateway } from '../../../apps/gateway/src/testing/create-test-gateway.js';
import type { OwnRoutes } from '../../../apps/drill/src/load/action.js';
import type { CheckedList } from '../../../apps/drill/src/load/checked-list.js';
import { DEFAULT_PATIENCE } from '../../../apps/drill/src/load/device.js';
import { FieldEditors } from '../../../apps/drill/src/load/field-editors.js';
import { DEFAULT_MIX } from '../../../apps/drill/src/load/load-plan.js';
import { NodeHttp } from '../../../apps/drill/src/load/node-http.js';
import { withChecks } from '../../../apps/drill/src/load/own-routes.js';
import { PlainDevice } from '../../../apps/drill/src/load/plain-devices.js';
import { Population } from '../../../apps/drill/src/load/population.js';
import type { Sample } from '../../../apps/drill/src/load/sample.js';
import { chooseList } from '../../../apps/drill/src/target/choose-list.js';
import { descriptionOf } from '../../../apps/drill/src/target/rest-api.js';
import { clearTestUsers } from '../../../apps/drill/src/target/test-users.js';
import { evidence } from '../../../apps/drill/src/testing/made-up-run.js';
import { GatewayModule } from '../../../apps/gateway/src/gateway.module.js';
import { until } from '../../../apps/gateway/src/testing/until.js';

const Wish = z.object({
  itemId: z.string().min(3),
  format: z.enum(['paper', 'audio']),
  copies: z.int().min(2),
  due: z.iso.datetime(),
  tags: z.array(z.boolean()).min(1),
});
const LISTS = [
  defineList('wishlist', { kind: 'set', value: Wish }),
  defineList('pages', { kind: 'map', value: z.int() }),
  defineList('cart', { kind: 'map', value: Wish, updatable: true }),
];
const NO_MIX = { list: 0, add: 0, remove: 0, move: 0, home: 0 };
const TURN: OwnRoutes = { turn: { method: 'PUT', path: '/v1/users/{user}/pages/{film}', body: '{"value":7}', okStatuses: [] } };

async function start(features?: []) {
  const imports = [GatewayModule.forRoot({ features }), ListsModule.forFeature(...LISTS)];
  const app = await createTestGateway(Test.createTestingModule({ imports }));
  await app.listen(0, '127.0.0.1');
  const api = { gateways: [[await app.getUrl()]], access: {} };
  const http = new NodeHttp(api.gateways, api.access);
  onTestFinished(() => (http.close(), app.close()));
  const recorder = new HistoryRecorder(() => systemClock.monotonicMs());
  const planOf = (list: CheckedList) => ({ ...evidence().plan, gateways: api.gateways, list, hasLinearizable: false });
  const performNext = (plan: ConstructorParameters<typeof Population>[0]): Promise<Sample> => {
    const environment = { http, clock: systemClock, recorder, list: plan.list, gateways: 1, onClaim: () => {} };
    const patience = { ...DEFAULT_PATIENCE, patienceMs: 30_000, giveUpMs: 30_000 };
    const { device, action } = new Population(plan, { ...environment, patience }, new SeededRandom(1)).next();
    return new Promise((resolve) => device.perform(action, systemClock.monotonicMs(), resolve));
  };
  return { api, http, recorder, planOf, performNext, description: await descriptionOf(api) };
}

it('drills a gateway without favorites through its first list, with a value that fits the schema', async () => {
  const { api, http, recorder, planOf, performNext, description } = await start([]);
  const list = await chooseList(api, description, { mix: DEFAULT_MIX });
  expect(list).toMatchObject({ name: 'wishlist', kind: 'set' });
  const read = () => performNext({ ...planOf(list), mix: { ...NO_MIX, list: 1 } });
  expect(await performNext({ ...planOf(list), mix: { ...NO_MIX, add: 1 } })).toMatchObject({ ok: true });
  await read();
  await clearTestUsers(
    { ...api, userPrefix: 'u-', users: 1, list, hasOtherLists: true, otherLists: ['pages'] },
    { pauseMs: 1, retryForMs: 30_000 },
  );
  await read();
  const [added, before, after] = recorder.operations;
  expect([before, after]).toMatchObject([{ films: [added!.kind === 'add' && added!.film] }, { films: [] }]);

  const plain = new PlainDevice('plain', 0, { ...planOf(list), requestTimeoutMs: 2_000 }, { http, clock: systemClock, recorder });
  plain.start();
  onTestFinished(() => plain.stop(() => {}));
  await until(() => recorder.operations.some(({ user, outcome }) => user === 'plain' && outcome === 'acknowledged'), 20_000);
}, 30_000);

it('checks the declared list to which the custom routes of a mix write', async () => {
  const { api, recorder, planOf, performNext, description } = await start();
  expect(await chooseList(api, description, { mix: { ...DEFAULT_MIX, turn: 1 } }, TURN)).toBeUndefined();
  const mix = { ...NO_MIX, turn: 1 };
  const list = await chooseList(api, description, { mix }, TURN);
  expect(list).toEqual({ name: 'pages', kind: 'map', body: '{"value":7}' });
  expect(await performNext({ ...planOf(list), mix, routes: withChecks(TURN, list) })).toMatchObject({
    kind: 'route:turn',
    ok: true,
  });
  expect(recorder.operations).toMatchObject([{ kind: 'add', outcome: 'acknowledged' }]);
  const batch: OwnRoutes = { wipe: { method: 'POST', path: '/v1/users/{user}/pages', okStatuses: [] } };
  expect(() => withChecks(batch, list)).toThrow('the route wipe changes pages');
});

it.each([false, true])('checks the updates of a list (a proxy drops one field: %s)', async (isFaulty) => {
  const { api, http, recorder, planOf, description } = await start([]);
  const list = await chooseList(api, description, { mix: DEFAULT_MIX, list: 'cart' });
  expect(Object.keys(list!.fields!)).toEqual(['itemId', 'format', 'copies']);
  const send: typeof http.send = (gateway, request, done) =>
    http.send(
      gateway,
      isFaulty && request.body?.includes('{"copies"') ? { ...request, body: '{"position":"last"}' } : request,
      done,
    );
  const plan = { ...planOf(list), ratePerS: 1_000, durationMs: 0, patience: { ...DEFAULT_PATIENCE, patienceMs: 30_000 } };
  const editors = new FieldEditors(plan, { http: { send }, clock: systemClock, recorder });
  editors.start();
  await until(() => recorder.operations.filter(({ kind }) => kind === 'read').length >= 2, 20_000);
  await new Promise<void>((resolve) => editors.stop(resolve));
  expect(recorder.operations.filter(({ outcome }) => outcome !== 'acknowledged')).toEqual([]);
  expect([...new Set(checkHistory(recorder.operations).map(({ rule }) => rule))]).toEqual(isFaulty ? ['update-lost'] : []);
});

it('needs --list if the description is hidden, and names the cause of a wrong choice', async () => {
  const { api, description } = await start([]);
  const mix = DEFAULT_MIX;
  expect(await chooseList(api, null, { mix, list: 'pages', value: '3' })).toEqual({
    name: 'pages',
    kind: 'map',
    body: '{"value":3}',
  });
  expect(await chooseList(api, null, { mix, list: 'wishlist' })).toMatchObject({ kind: 'set' });
  await expect(chooseList(api, null, { mix })).rejects.toThrow(
    'does not serve the list favorites: name one of its declared lists',
  );
  await expect(chooseList(api, description, { mix, list: 'wishlst' })).rejects.toThrow(/no declared list "wishlst".*wishlist/);
  await expect(chooseList(api, null, { mix, value: '3' })).rejects.toThrow('--value applies to a declared list');
});
