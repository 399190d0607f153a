import { afterEach, expect, it, vi } from 'vitest';
import { TriptychError } from '@app/contracts';
import { systemClock } from '@app/time';
import { whenReadable } from './when-readable.js';

afterEach(() => void vi.restoreAllMocks());

const syncing = (percent: number): TriptychError => new TriptychError('STORE_NOT_SYNCED', 'syncing', { percent });

/** Each check takes a minute, and finds the next error. */
function waitThrough(...errors: TriptychError[]): Promise<void> {
  let nowMs = 0;
  vi.spyOn(systemClock, 'monotonicMs').mockImplementation(() => nowMs);
  vi.spyOn(systemClock, 'after').mockImplementation((_, task) => (queueMicrotask(task), () => {}));
  return whenReadable({ obstacle: () => ((nowMs += 60_000), errors.shift() ?? null) });
}

it('waits beyond its timeout while more and more lists become readable', async () => {
  await expect(waitThrough(...[0, 0, 12, 12, 50, 87].map(syncing))).resolves.toBeUndefined();
});

it('fails if there is no progress, or the store is unreachable', async () => {
  await expect(waitThrough(...[0, 0, 0].map(syncing))).rejects.toThrow('syncing');
  await expect(waitThrough(new TriptychError('STORE_QUORUM_UNAVAILABLE', 'unreachable'))).rejects.toThrow('unreachable');
});
