import { TriptychError } from '@app/contracts';
import { expect, it } from 'vitest';
import { whenReady } from './when-ready.js';

const obstacle = new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no store node is reachable');

it('waits until nothing is in the way', async () => {
  const left = [obstacle, obstacle, null];
  await whenReady({ obstacle: () => left.shift()! });
  expect(left).toEqual([]);
});

it('fails with what is still in the way, and ends when it is aborted', async () => {
  await expect(whenReady({ obstacle: () => obstacle }, 0)).rejects.toBe(obstacle);
  await expect(whenReady({ obstacle: () => obstacle }, 10_000, AbortSignal.abort())).resolves.toBeUndefined();
});
