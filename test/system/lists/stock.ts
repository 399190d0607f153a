import { clientOf, defineList, type RequestContext, type TriptychError } from '@triptych-queue/triptych/nest';
import { firstValueFrom } from 'rxjs';
import { z } from 'zod';

export class Stock extends clientOf(defineList('stock', { kind: 'map', value: z.int() })) {}

export async function addOne(stock: Stock, user: string, item: string, context: RequestContext): Promise<number> {
  for (;;) {
    const [expected = null] = (await firstValueFrom(stock.lookup({ user, items: [item] }, context))).found;
    const value = (expected?.value ?? 0) + 1;
    try {
      await firstValueFrom(stock.set({ user, item, value, expected }, context));
      return value;
    } catch (error) {
      if ((error as TriptychError).code !== 'PRECONDITION_FAILED') throw error;
    }
  }
}
