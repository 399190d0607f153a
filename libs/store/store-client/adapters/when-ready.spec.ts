import { TriptychError } from '@app/contracts';
import { expect, it } from 'vitest';
import { whenReady } from './when-ready.js';

const unavailable = new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no store node is reachable');

it('waits until nothing is in the way', async () => {
  const left = [unavailable, unavailable, null];
  await whenReady({ obstacle: () => left.shift()! });
  expect(left).toEqual([]);
});

it('fails with what is still in the way, and ends when it is aborted', async () => {
  await expect(whenReady({ obstacle: () => unavailable }, 0)).rejects.toBe(unavailable);
  await expect(whenReady({ obstacle: () => unavailable }, 10_000, AbortSignal.abort())).resolves.toBeUndefined();
});
