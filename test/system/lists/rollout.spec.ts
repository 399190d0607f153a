import { Test } from '@nestjs/testing';
import { AS_SERVICE, clientOf, defineList, ListsModule, TriptychModule } from '@triptych-queue/triptych/nest';
import { FakeServices, withMemoryStore } from '@triptych-queue/triptych/nest/testing';
import { firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { systemClock } from '@app/time';

it('applications that share fakes each use their own declaration of a list', async () => {
  const fakes = new FakeServices(systemClock);
  async function cartOf(declaration: any): Promise<any> {
    const service = clientOf(declaration);
    const imports = [TriptychModule.forRoot({}), ListsModule.forFeature({ service: service as any, routes: false })];
    const module = await withMemoryStore(Test.createTestingModule({ imports }), { fakes }).compile();
    onTestFinished(() => module.close());
    return module.get(service);
  }
  const value = z.object({ count: z.int() });
  const older = await cartOf(defineList('cart', { kind: 'map', value }));
  const newer = await cartOf(
    defineList('cart', { kind: 'map', value: value.extend({ isGift: z.boolean().default(false) }), updatable: true }),
  );
  const valueIn = async (cart: any) =>
    (await firstValueFrom<any>(cart.page({ user: 'ann', limit: 1 }, AS_SERVICE))).items[0].value;
  await firstValueFrom(older.set({ user: 'ann', item: 'tea', value: { count: 1 } }, AS_SERVICE));
  expect([await valueIn(older), await valueIn(newer)]).toEqual([{ count: 1 }, { count: 1, isGift: false }]);
  await firstValueFrom(newer.update({ user: 'ann', item: 'tea', fields: { isGift: true } }, AS_SERVICE));
  expect(fakes.calls('cart.update').made).toBe(1);
});
