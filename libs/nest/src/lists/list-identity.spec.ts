/** Successive deployments of an application over one store. */
import { Test } from '@nestjs/testing';
import { firstValueFrom, throwError } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { serviceContext, TriptychError } from '@app/contracts';
import { MemoryListStore } from '@app/list-store/testing';
import { guardedStore, markDropped, registryOf } from '@app/privacy';
import { clientOf, defineList, type ListDeclaration } from '@app/services';
import { systemClock } from '@app/time';
import { TriptychModule } from '../triptych.module.js';
import { memoryConnection } from '../../../../apps/gateway/src/testing/create-test-gateway.js';
import { Readiness } from '../health/readiness.js';
import { StoreConnection } from '../store/store-connection.js';
import { LOG } from '../tokens.js';
import { ListsModule } from './lists.module.js';

type ListOptions = ListDeclaration['list'];

const SET = { kind: 'set', value: z.int() } as const;
const MAP = { kind: 'map', value: z.int() } as const;
const context = () => serviceContext('test', systemClock.monotonicMs() + 5_000);

class Anyone {
  mayAccess = (): boolean => true;
}

function cluster() {
  const memory = new MemoryListStore(systemClock);
  async function deploy(name: string, options: ListOptions, obstacle: StoreConnection['obstacle'] = () => null) {
    const service = clientOf(defineList(name, options as typeof SET));
    const lists = ListsModule.forFeature({ service, routes: false, ...(options.shared && { policy: Anyone }) });
    const store = guardedStore({ store: memory }, systemClock);
    const warn = vi.fn<(fields: object, message: string) => void>();
    const module = await Test.createTestingModule({
      imports: [TriptychModule.forRoot({ seeds: [], clusterId: 'test', zone: 'zone-a' }), lists],
    })
      .overrideProvider(StoreConnection)
      .useValue(memoryConnection({ store, replacements: {}, servingEngine: () => memory, obstacle }))
      .overrideProvider(LOG)
      .useValue({ info() {}, warn, error: warn })
      .compile();
    const app = await module.init();
    onTestFinished(() => app.close());
    const page = () => firstValueFrom(app.get(service).page({ user: 'ann', limit: 1 }, context()));
    return { page, warn, notReady: () => app.get(Readiness).notReadyReason()?.message };
  }
  const drop = () => firstValueFrom(markDropped(memory, { table: 'user-sets', name: 'cart', isShared: false }, context));
  return { memory, deploy, drop };
}

it.each<[ListOptions, ListOptions, string]>([
  [SET, MAP, "kind: 'set'."],
  [SET, { ...SET, shared: true }, 'shared: false.'],
  [{ ...MAP, shared: true }, SET, "kind: 'map', shared: true."],
  [{ ...SET, storedAs: 'basket' }, SET, "storedAs: 'basket'."],
])('an application does not start with a declaration that would hide the items (%#)', async (before, after, remedy) => {
  const { deploy } = cluster();
  await deploy('cart', before);
  // The first attempt must not have registered the new list.
  for (const _ of [1, 2]) await expect(deploy('cart', after)).rejects.toThrow(`declare it with ${remedy}`);
  await deploy('cart', before);
  await deploy('cart', { ...after, storedAs: 'cart-2' });
});

it('a process that connects after its start is not ready, and serves the list once the old one is dropped', async () => {
  const { memory, deploy, drop } = cluster();
  await deploy('cart', SET);
  let down: TriptychError | null = new TriptychError('STORE_QUORUM_UNAVAILABLE', 'down');
  const reads = vi.spyOn(memory, 'list').mockReturnValue(throwError(() => down));
  const { page, warn, notReady } = await deploy('cart', MAP, () => down);
  down = null;
  expect(notReady()).toContain('checking the declarations');
  reads.mockRestore();
  const remedy = expect.stringContaining('triptych lists drop user-sets.cart');
  await expect(page()).rejects.toMatchObject({ code: 'STORE_TABLE_UNKNOWN', message: remedy });
  expect(notReady()).toEqual(remedy);
  await vi.waitFor(() => expect(warn).toHaveBeenCalledWith({ list: 'cart' }, remedy), 5_000);
  await drop();
  expect([(await page()).items, notReady()]).toEqual([[], undefined]);
});

it('a dropped list does not return in place of its successor', async () => {
  const { deploy, drop } = cluster();
  await deploy('cart', SET);
  await drop();
  await deploy('cart', MAP);
  await expect(deploy('cart', SET)).rejects.toThrow("declare it with kind: 'map'");
});

it('lists that already share a name keep working', async () => {
  const { memory, deploy } = cluster();
  for (const table of ['user-sets', 'user-maps'])
    await firstValueFrom(registryOf(memory).register({ table, row: 'ann:cart' }, context));
  for (const options of [SET, MAP]) expect((await (await deploy('cart', options)).page()).items).toEqual([]);
});
