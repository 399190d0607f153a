import { saveMemoryWhenIdle as saveMemory } from '@app/runtime';

/**
 * Returns memory to the system while the process is idle. Runs until the process ends, without keeping it alive.
 * @param lookEveryMs the interval between checks; 5,000 by default
 */
export function saveMemoryWhenIdle(lookEveryMs?: number): void {
  // The caller does not report its requests, so the utilization alone decides.
  saveMemory({ isIdle: true }, lookEveryMs);
}
