/** An application with a credential and an updatable list. It writes to a release's hosts, and later reads from their record. */
import { Test } from '@nestjs/testing';
import { AS_SERVICE, clientOf, defineList, ListsModule, TriptychModule } from '@triptych-queue/triptych/nest';
import { defer, firstValueFrom, type Observable, retry } from 'rxjs';
import { z } from 'zod';

const value = z.object({ quantity: z.int(), isGift: z.boolean().optional(), note: z.string().optional() });
export class Cart extends clientOf(defineList('cart', { kind: 'map', value, updatable: true })) {}

/** Repeats a call, because a list and its data format take a moment to become active. */
export const patiently = <Reply>(call: () => Observable<Reply>): Promise<Reply> =>
  firstValueFrom(defer(call).pipe(retry({ count: 120, delay: 500 })));

/** Runs the application in this process until `use` settles. */
export async function withCart<Result>(credential: string, use: (cart: Cart) => Promise<Result>): Promise<Result> {
  const original = process.env;
  process.env = { ...original, TRIPTYCH_CREDENTIAL: credential, TRIPTYCH_ZONE: 'a' };
  const imports = [
    TriptychModule.forRoot({ connectTimeoutMs: 60_000 }),
    ListsModule.forFeature({ service: Cart, routes: false }),
  ];
  const app = await Test.createTestingModule({ imports })
    .compile()
    .finally(() => (process.env = original));
  try {
    await app.init();
    return await use(app.get(Cart));
  } finally {
    await app.close();
  }
}

/** Returns the values in Ann's cart, by item. */
export async function readCart(cart: Cart): Promise<Record<string, object>> {
  const { items } = await patiently(() => cart.page({ user: 'ann', limit: 10, level: 'ALL' }, AS_SERVICE));
  return Object.fromEntries(items.map((entry) => [entry.item, entry.value!]));
}
