/** Queues in which only the first entries run, one queue per key. */
import type { Cancel } from './core/index.js';

/** Queues `begin`, which may run immediately. Call the returned function when the work finishes or is abandoned. */
export type TakeTurn = (key: string, begin: () => void) => Cancel;

/** @param width how many entries with the same key may run at once */
export function turns(width: number): TakeTurn {
  const queues = new Map<string, (() => void)[]>();
  return (key, begin) => {
    const queue = queues.get(key) || [];
    queues.set(key, queue);
    if (queue.push(begin) <= width) begin();
    return () => {
      const at = queue.indexOf(begin);
      if (at < 0) return;
      queue.splice(at, 1);
      if (queue.length === 0) queues.delete(key);
      else if (at < width && queue.length >= width) queue[width - 1]!();
    };
  };
}
