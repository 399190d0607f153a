/** Runs writes to the same path one at a time, in call order, so that the last call wins. */
import type { Cancel } from './core/index.js';

/** Queues `begin`, which may run immediately. Call the returned function when the write finishes or is abandoned. */
export type TakeTurn = (path: string, begin: () => void) => Cancel;

export function turnsByPath(): TakeTurn {
  const queues = new Map<string, (() => void)[]>();
  return (path, begin) => {
    const queue = queues.get(path) || [];
    queues.set(path, queue);
    queue.push(begin);
    if (queue.length === 1) begin();
    return () => {
      const at = queue.indexOf(begin);
      if (at < 0) return;
      queue.splice(at, 1);
      if (queue.length === 0) queues.delete(path);
      else if (at === 0) queue[0]!();
    };
  };
}
