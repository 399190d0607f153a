import { expect, it, onTestFinished } from 'vitest';
import { createClient } from './index.js';
import { createOfflineClient } from './offline/index.js';

it.each([createClient, createOfflineClient])('%o rejects a value that JSON would turn into null', async (create) => {
  const options = {
    gateways: ['http://127.0.0.1'],
    user: 'ann',
    onConflict() {},
    deadlineMs: 100,
    fetch: () => Promise.reject(new Error('offline')),
    queueStorage: { getItem: () => null, setItem() {}, removeItem() {} },
  };
  const client = create(options);
  onTestFinished(() => client.close());
  const cart = client.list<{ price: unknown }>('cart');
  for (const price of [NaN, -Infinity, new Date(NaN)])
    for (const write of [
      () => cart.update('tea', { price }),
      () => cart.set('tea', { price }),
      () => cart.batch({ add: [{ itemId: 'tea', value: { price } }] }),
    ])
      await expect(write()).rejects.toMatchObject({ code: 'REQUEST_INVALID', message: expect.stringContaining('price') });
});
