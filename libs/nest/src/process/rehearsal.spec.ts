import { lastValueFrom, throwError } from 'rxjs';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { ID_PATTERN, TriptychError, WRITE_BUDGET } from '@app/contracts';
import { systemClock } from '@app/time';
import { AchievedLevels } from '../admin/achieved-levels.js';
import { CONFIGURATION, LOGGER } from '../configuration/gateway-options.js';
import { LateArrivals } from '../http/late-arrivals.js';
import { StoreConnection } from '../store/store-connection.js';
import { testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { FeatureWork } from './background-work.js';
import { rehearse, type RehearsedList } from './rehearsal.js';

let gateway: TestGateway;
beforeEach(async () => void (gateway = await testGateway()));
afterEach(() => gateway.close());

const run = (list?: RehearsedList): Promise<null> =>
  lastValueFrom(rehearse(gateway.app.get(CONFIGURATION), gateway.app.get(StoreConnection), gateway.app.get(LOGGER), 20, list), {
    defaultValue: null,
  });

it.each([
  ['a declared list', () => undefined],
  ['the favorites', () => gateway.app.get(FeatureWork).rehearsedList],
])('the rehearsal of %s uses HTTP, but only reads rows that no user can have, and is not counted', async (_, listOf) => {
  const [write, get, list] = [vi.spyOn(gateway.store, 'write'), vi.spyOn(gateway.store, 'get'), vi.spyOn(gateway.store, 'list')];
  await run(listOf());
  expect(gateway.logged).toMatchObject([{ msg: 'warmed up', adds: 20, lists: 20 }]);
  const rows = [...get.mock.calls, ...list.mock.calls].map(([{ row }]) => row);
  expect([rows.length, rows.filter((row) => ID_PATTERN.test(row)), write.mock.calls]).toEqual([40, [], []]);
  expect([
    gateway.counters.routes,
    gateway.app.get(AchievedLevels).byLevel.size,
    gateway.admission.state().lines.write.admitted,
  ]).toEqual([[], 0, 0]);
});

it('a long rehearsal does not suspect a partition, which would delay each of its adds', async () => {
  const hold = vi.spyOn(LateArrivals.prototype, 'hold');
  const monotonicMs = systemClock.monotonicMs.bind(systemClock);
  vi.spyOn(systemClock, 'monotonicMs').mockImplementation(
    () => monotonicMs() + (hold.mock.calls.length > 0 ? WRITE_BUDGET.partitionMinMs : 0),
  );
  onTestFinished(() => void vi.restoreAllMocks());
  await run();
  expect(hold).toHaveBeenCalled();
  expect(hold).not.toHaveReturnedWith(true);
});

it('the rehearsal ends although the store fails', async () => {
  const failure = () => throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'down'));
  vi.spyOn(gateway.store, 'get').mockImplementation(failure);
  vi.spyOn(gateway.store, 'list').mockImplementation(failure);
  await run();
  expect(gateway.logged).toMatchObject([{ adds: 0, lists: 0 }]);
});
