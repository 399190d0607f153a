import { Test } from '@nestjs/testing';
import { defineList, GatewayModule, ListsModule, PrivacyModule } from '@triptych-queue/triptych/nest';
import { createTestGateway } from '@triptych-queue/triptych/nest/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';

const DAY_MS = 86_400_000;

it('routes, conditions and exports agree on the limits of lists', async () => {
  onTestFinished(() => void vi.useRealTimers());
  const value = z.object({ count: z.int().default(1), note: z.string().optional() });
  const lists = ListsModule.forFeature(
    defineList('history', { kind: 'set', keepNewest: 2 }),
    defineList('cart', { kind: 'map', value, updatable: true, expireAfterMs: 30 * DAY_MS }),
  );
  const app = await createTestGateway(
    Test.createTestingModule({ imports: [GatewayModule.forRoot({ features: [] }), PrivacyModule, lists] }),
  );
  onTestFinished(() => app.close());
  const send = (method: 'GET' | 'PUT' | 'PATCH', path: string, payload?: object, headers = {}) =>
    app.inject({ method, url: `/v1/users/ann/${path}`, payload, headers });

  for (const item of 'abac') await send('PUT', `history/${item}`);
  for (const item of ['tea', 'rice']) await send('PUT', `cart/${item}`, { value: { count: 5 } });
  const { etag } = (await send('GET', 'cart/tea')).headers;
  vi.setSystemTime(Date.now() + 20 * DAY_MS);
  await send('PATCH', 'cart/rice', { fields: { note: 'brown' } });
  vi.setSystemTime(Date.now() + 10 * DAY_MS);

  const history = [{ itemId: 'a' }, { itemId: 'c' }];
  expect((await send('GET', 'export')).json().lists).toMatchObject({ history, cart: [{ itemId: 'rice' }] });
  expect((await send('GET', 'history?sort=added&order=desc')).json().items).toMatchObject(history.toReversed());
  expect((await send('PUT', 'cart/tea', { value: {} }, { 'if-match': etag })).statusCode).toBe(412);
  vi.setSystemTime(Date.now() + 20 * DAY_MS);
  expect((await send('PATCH', 'cart/rice', { fields: { note: 'new' }, upsert: true })).json().value).toEqual({
    count: 1,
    note: 'new',
  });
});

it.each([0, -1, 1.5, NaN, Infinity, 2 ** 53, null, '2000'])('a limit of %s is rejected', (limit) => {
  for (const option of ['keepNewest', 'expireAfterMs'])
    expect(() => defineList('history', { kind: 'set', [option]: limit })).toThrow(`${option} must be a whole number`);
});
