/** Waits for a change that the members complete on their own. It can take days, so only a lack of progress ends the wait. */
import { waitUntil } from '@app/runtime';
import { CommandError, durationText, type Progress } from '@app/terminal';
import { type Clock, systemClock } from '@app/time';

export const NO_RESPONSE = 'no store node responds';
export const POLL_MS = 200;
/** Long enough for all nodes to restart. */
const NO_RESPONSE_TIMEOUT_MS = 120_000;
const STALL_TIMEOUT_MS = 3_600_000;

export interface ChangeWait {
  readonly progress: Progress;
  /** Default: POLL_MS. */
  readonly intervalMs?: number;
  readonly signal?: AbortSignal | undefined;
  readonly onAbort?: () => never;
  readonly clock?: Clock | undefined;
}

/**
 * Repeats `check` while it returns false or a reason for waiting, which is NO_RESPONSE if it reached no store node.
 * @param check returns false, or calls `moved`, if the change may be progressing although the reason stays the same
 * @throws CommandError once the reason has been the same for too long
 */
export function waitForChange<Checked>(
  check: (moved: () => void) => Promise<Checked>,
  { clock = systemClock, ...options }: ChangeWait,
): Promise<Exclude<Checked, string | false>> {
  let last: unknown;
  let sinceMs = 0;
  const moved = (): void => void (sinceMs = clock.monotonicMs());
  const checkInTime = async (): Promise<Checked> => {
    const reason = await check(moved);
    if (reason !== last) moved();
    last = reason;
    const timeoutMs = reason === NO_RESPONSE ? NO_RESPONSE_TIMEOUT_MS : STALL_TIMEOUT_MS;
    if (typeof reason !== 'string' || clock.monotonicMs() - sinceMs < timeoutMs) return reason;
    throw new CommandError(
      `stopped waiting after ${durationText(timeoutMs)} without progress: ${reason}. The change may still complete; see triptych status`,
    );
  };
  return waitUntil(checkInTime, { intervalMs: POLL_MS, ...options, clock });
}
