/** Reads the reason code of an error that came from another process, which may run an earlier release. */
import { knownReasonCode, type ReasonCode } from '@app/contracts';

/**
 * Maps messages to reason codes for releases up to 4ea50b27, which send none. No other code may match on a Triptych message.
 * Those releases match on the same texts, so current messages must keep them too; reason-code.spec.ts checks this.
 */
const MESSAGES_OF_EARLIER_RELEASES: readonly (readonly [RegExp, ReasonCode])[] = [
  [/has not heard of its cluster/, 'not-bootstrapped'],
  [/not known to have left/, 'members-behind'],
  [/no majority of the members/, 'no-majority'],
  [/does not respond at/, 'new-node-unreachable'],
  [/has not finished copying/, 'copy-incomplete'],
  [/^the cluster serves no lists until its restore from a backup is complete$/, 'restore-pending'],
  [/^unknown request$/, 'unknown-supervisor-call'],
];

interface Failure {
  readonly message?: string | undefined;
  readonly reasonCode?: unknown;
  readonly cause?: unknown;
}

/**
 * Returns the reason code of the failure or of its nearest cause that has one. If none has one, it is derived from the message,
 * as earlier releases require. Returns undefined if there is no reason code, or if this release does not know it.
 */
export function reasonCodeOf(failure: Failure): ReasonCode | undefined {
  for (let next: Failure | undefined = failure; next; next = next.cause as Failure | undefined)
    if (next.reasonCode !== undefined) return knownReasonCode(next.reasonCode);
  return MESSAGES_OF_EARLIER_RELEASES.find(([pattern]) => pattern.test(failure.message ?? ''))?.[1];
}
