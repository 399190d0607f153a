import type { Logger } from 'pino';
import type { RunningGateway } from './start-gateway.js';

/**
 * Stops the gateway and exits on SIGTERM, on SIGINT, or when the supervisor disconnects.
 * @param drainNoticeMs how long the gateway keeps serving after the first SIGTERM, while it reports that it is not ready
 */
export function stopOnSignals(gateway: RunningGateway, drainNoticeMs: number, log: Logger): void {
  const { drain } = gateway;
  const stop = (why: string): void => {
    if (drain.begun) return;
    log.info({ why }, 'draining');
    void gateway.stop().then(() => {
      log.info('stopped');
      process.exit(0);
    });
  };
  process.once('SIGTERM', () => {
    process.once('SIGTERM', () => stop('a second SIGTERM'));
    if (drainNoticeMs === 0 || drain.begun) return stop('SIGTERM');
    log.info({ drainNoticeMs }, 'reporting not ready, still serving');
    const cancelNotice = drain.announce(drainNoticeMs, () => stop('SIGTERM'));
    drain.onBegin(cancelNotice);
  });
  process.once('SIGINT', () => stop('SIGINT'));
  process.once('disconnect', () => stop('the supervisor disconnected'));
}
