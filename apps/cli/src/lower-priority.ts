import { existsSync, readdirSync } from 'node:fs';
import { constants, setPriority } from 'node:os';

const THREADS = '/proc/self/task';

/**
 * Gives this process the lowest CPU priority. On Linux, a priority belongs to one thread, so the threads of the garbage collector
 * and of the compiler need a call each. Threads that start later inherit the priority.
 */
export function lowerPriority(): void {
  setPriority(constants.priority.PRIORITY_LOW);
  for (const thread of existsSync(THREADS) ? readdirSync(THREADS) : []) {
    try {
      setPriority(Number(thread), constants.priority.PRIORITY_LOW);
    } catch {
      // The thread has ended.
    }
  }
}
