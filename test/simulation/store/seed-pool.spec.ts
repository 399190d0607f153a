import { Worker } from 'node:worker_threads';
import { expect, it, onTestFinished, vi } from 'vitest';
import { watchForHang } from './seed-pool.js';

it('reports a worker that loops, but not one that has been off the processor for just as long', async () => {
  const waiting = new Worker('setInterval(() => {}, 60_000)', { eval: true });
  const looping = new Worker('for (;;);', { eval: true });
  onTestFinished(async () => {
    await Promise.all([waiting.terminate(), looping.terminate()]);
  });
  const onWaitingHung = vi.fn<() => void>();
  onTestFinished(watchForHang(waiting, 200, onWaitingHung));

  await new Promise<void>((resolve) => watchForHang(looping, 300, resolve));

  expect(onWaitingHung).not.toHaveBeenCalled();
});
