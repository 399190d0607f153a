import { setTimeout as delay } from 'node:timers/promises';
import { backUp, type BackupRequest } from './create-restore-point.js';

/** A run of a continuous backup takes seconds. A longer one is making a full copy, or is stuck. */
const PATIENCE_MS = 30_000;
const RETRY_MS = 1_000;
/** Matches the error that every storage type throws when two runs overlap. */
const IS_BUSY = /another backup to .* is running/;

/** Like `backUp`, but waits for a limited time if another run is writing to the same backup. */
export async function backUpInTurn(request: BackupRequest): Promise<number> {
  const untilMs = performance.now() + PATIENCE_MS;
  for (let attempt = 0; ; attempt++) {
    try {
      return await backUp(request);
    } catch (error) {
      if (!IS_BUSY.test((error as Error).message) || performance.now() > untilMs) throw error;
      if (attempt === 0) request.print(`another backup to ${request.to} is running: waiting for it to end`);
    }
    await delay(RETRY_MS, null, { signal: request.ending });
  }
}
