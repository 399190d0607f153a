import type { NestApplicationContext } from '@nestjs/core';
import type { Logger } from 'pino';
import type { Drain } from '../http/drain.js';

/**
 * Stops the gateway and exits on SIGTERM, on SIGINT, or when the supervisor disconnects.
 * @param drainNoticeMs how long the gateway keeps serving after the first SIGTERM, while it reports that it is not ready
 * @param finish runs after the application has closed
 */
export function stopOnSignals(
  app: Pick<NestApplicationContext, 'close'>,
  drain: Drain,
  drainNoticeMs: number,
  log: Logger,
  finish?: () => Promise<void>,
): void {
  let isStopping = false;
  const stop = (why: string, signal?: NodeJS.Signals): void => {
    if (isStopping) return;
    isStopping = true;
    log.info({ why }, 'draining');
    app
      .close(signal)
      .then(finish)
      .then(
        () => {
          log.info('stopped');
          process.exit(0);
        },
        (error: unknown) => {
          log.fatal({ err: error }, 'shutdown failed');
          process.exit(1);
        },
      );
  };
  process.once('SIGTERM', () => {
    process.once('SIGTERM', () => stop('a second SIGTERM', 'SIGTERM'));
    if (drainNoticeMs === 0 || isStopping) return stop('SIGTERM', 'SIGTERM');
    log.info({ drainNoticeMs }, 'reporting not ready, still serving');
    const cancelNotice = drain.announce(drainNoticeMs, () => stop('SIGTERM', 'SIGTERM'));
    drain.onBegin(cancelNotice);
    // An operator may have announced a drain earlier.
    drain.onBegin(() => queueMicrotask(() => stop('SIGTERM', 'SIGTERM')));
  });
  process.once('SIGINT', () => stop('SIGINT', 'SIGINT'));
  process.once('disconnect', () => stop('the supervisor disconnected'));
}
