/** Stops a program on Ctrl-C, on SIGTERM, and when its terminal closes. */

export const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** The terminal and npm both deliver Ctrl-C, so one key press may arrive twice within this time. */
const SAME_PRESS_MS = 500;

/**
 * Calls `first` on the first signal, and `again` on each later one to force an immediate stop. Returns a function that removes
 * the handlers.
 */
export function onStopSignals(first: (signal: NodeJS.Signals) => void, again: () => void): () => void {
  let firstMs: number | null = null;
  const asked = (signal: NodeJS.Signals): void => {
    if (firstMs === null) {
      firstMs = performance.now();
      first(signal);
    } else if (performance.now() - firstMs > SAME_PRESS_MS) again();
  };
  for (const signal of STOP_SIGNALS) process.on(signal, asked);
  return () => STOP_SIGNALS.forEach((signal) => process.off(signal, asked));
}

/** Marks the listener, because a team's application has its own copy of this module. */
const IGNORES = Symbol.for('triptych.ignores-hang-ups');

/**
 * Keeps a server running when its terminal closes or logrotate signals it. Node undoes the effect of `nohup` when it starts. An
 * application with its own listener keeps its behavior: Nest's shutdown hooks raise the signal again in order to exit.
 */
export function ignoreHangUps(): void {
  if (process.listeners('SIGHUP').some((listener) => IGNORES in listener)) return;
  const ignore = (): void => {
    if (process.listenerCount('SIGHUP') > 1) process.off('SIGHUP', ignore);
  };
  process.prependListener('SIGHUP', Object.assign(ignore, { [IGNORES]: true }));
}
