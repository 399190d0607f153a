/** Reads the reason code of an error that came from another process. */
import { knownReasonCode, type ReasonCode } from '@app/contracts';

interface Failure {
  readonly reasonCode?: unknown;
  readonly cause?: unknown;
}

/** Returns the reason code of the failure or of its nearest cause that has one. Returns undefined if this release does not know it. */
export function reasonCodeOf(failure: Failure): ReasonCode | undefined {
  for (let next: Failure | undefined = failure; next; next = next.cause as Failure | undefined)
    if (next.reasonCode !== undefined) return knownReasonCode(next.reasonCode);
  return undefined;
}
