import { saveMemoryWhenIdle as saveMemory } from '@app/runtime';
import { systemClock } from '@app/time';

/**
 * Returns memory to the system while the process is idle. Runs until the process ends, without keeping it alive.
 * @param lookEveryMs the interval between checks; 5,000 by default
 */
export function saveMemoryWhenIdle(lookEveryMs?: number): void {
  saveMemory(systemClock.activity, lookEveryMs);
}
