/** Waits for a change that the members complete on their own. It can take days, so only a lack of progress ends the wait. */
import { waitUntil } from '@app/runtime';
import { CommandError, durationText, type Progress } from '@app/terminal';
import { type Clock, systemClock } from '@app/time';

/** The result of a check that reached no store node. */
export const NO_RESPONSE = Symbol('no response');
export type NoResponse = typeof NO_RESPONSE;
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
 * Repeats `check` while it returns false, NO_RESPONSE or a reason for waiting.
 * @param check returns false, or calls `moved`, if the change may be progressing although the reason stays the same
 * @throws CommandError once the reason has been the same for too long
 */
export function waitForChange<Checked>(
  check: (moved: () => void) => Promise<Checked | NoResponse>,
  { clock = systemClock, ...options }: ChangeWait,
): Promise<Exclude<Checked, string | false>> {
  let last: unknown;
  let sinceMs = 0;
  const moved = (): void => void (sinceMs = clock.monotonicMs());
  const checkInTime = async (): Promise<Checked | string> => {
    const checked = await check(moved);
    const reason = checked === NO_RESPONSE ? 'no store node responds' : checked;
    if (reason !== last) moved();
    last = reason;
    const timeoutMs = checked === NO_RESPONSE ? NO_RESPONSE_TIMEOUT_MS : STALL_TIMEOUT_MS;
    if (typeof reason !== 'string' || clock.monotonicMs() - sinceMs < timeoutMs) return reason;
    throw new CommandError(
      `stopped waiting after ${durationText(timeoutMs)} without progress: ${reason}. The change may still complete; see triptych status`,
    );
  };
  return waitUntil(checkInTime, { intervalMs: POLL_MS, ...options, clock });
}
