import type { Cancel, Clock } from './clock.js';

/** Runs `task` repeatedly. `delayMs` is called for each interval, and the next interval starts before the task runs. */
export function repeat(clock: Pick<Clock, 'after'>, delayMs: () => number, task: () => void): Cancel {
  let cancel: Cancel;
  const wait = (): void => {
    cancel = clock.after(delayMs(), () => {
      wait();
      task();
    });
  };
  wait();
  return () => cancel();
}
