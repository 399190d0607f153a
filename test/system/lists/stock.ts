import { clientOf, defineList, type RequestContext, type TriptychError } from '@triptych-queue/triptych/nest';
import { firstValueFrom } from 'rxjs';
import { z } from 'zod';

const Level = z.object({ count: z.int(), deliveries: z.array(z.string()) });

export class Stock extends clientOf(defineList('stock', { kind: 'map', value: Level })) {}

export async function addOne(stock: Stock, user: string, item: string, id: string, context: RequestContext): Promise<number> {
  for (;;) {
    const [expected = null] = (await firstValueFrom(stock.lookup({ user, items: [item] }, context))).found;
    const { count, deliveries } = expected?.value ?? Level.parse({ count: 0, deliveries: [] });
    if (deliveries.includes(id)) return count;
    const value = { count: count + 1, deliveries: [...deliveries, id].slice(-20) };
    try {
      await firstValueFrom(stock.set({ user, item, value, expected }, context));
      return value.count;
    } catch (error) {
      if ((error as TriptychError).code !== 'PRECONDITION_FAILED') throw error;
    }
  }
}
