import { firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { AS_SERVICE, clientOf, defineList, serveService, storedList, type Transport } from '@app/services';
import { FakeServices } from '@app/films/testing';
import { systemClock } from '@app/time';
import { testGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { ServicesModule } from '../services/services.module.js';
import { ListsModule } from './lists.module.js';

const seen = defineList('seen', { kind: 'set' });
class Seen extends clientOf(seen) {}
const names = Array.from({ length: 501 }, (_, at) => `i${at}`);
const { all: _, ...withoutAll } = storedList(seen, new FakeServices(systemClock).store, systemClock);
/** A host would send the whole list in one frame. */
const remote = {
  transport: 'test',
  connect: () => ({ service: { ...withoutAll, all: () => expect.unreachable() }, close() {} }),
} as Transport;

it.each([
  ['stored', ListsModule.forFeature(Seen)],
  ['implemented without the method', ServicesModule.forFeature({ service: Seen, useValue: withoutAll })],
  ['remote', ServicesModule.forFeature({ service: Seen, useValue: remote })],
])('a client reads a whole list that is %s', async (_kind, module) => {
  const gateway = await testGateway({ imports: [module], clock: systemClock });
  const list = gateway.app.get(Seen);
  for (const part of [names.slice(0, 500), names.slice(500)])
    await firstValueFrom(list.writeAll({ user: 'ann', add: part.map((item) => ({ item })) }, AS_SERVICE));
  const { items } = await firstValueFrom(list.all({ user: 'ann' }, AS_SERVICE)).finally(() => gateway.close());
  expect(items.map(({ item }) => item)).toEqual(names);
});

it('a client class keeps its own method `all`, which it could define in 0.4.0', async () => {
  class Own extends Seen {}
  Object.assign(Own.prototype, { all: () => 'own' });
  const gateway = await testGateway({ imports: [ListsModule.forFeature(Own)], clock: systemClock });
  onTestFinished(() => gateway.close());
  expect(gateway.app.get(Own).all({ user: 'ann' }, AS_SERVICE)).toBe('own');
});

it.each([new Map(), () => 'private'])("a host does not serve an implementation's own member `all`", (all) => {
  const served: string[] = [];
  serveService(seen, { ...withoutAll, all: all as never }, { handle: (pattern) => served.push(pattern) }, systemClock);
  expect(served.sort()).toEqual(
    Object.keys(withoutAll)
      .map((method) => `seen.${method}`)
      .sort(),
  );
});
