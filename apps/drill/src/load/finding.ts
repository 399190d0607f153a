/** What a generator found in the content of responses. The history has only the ids of items, so these checks run in the generator. */

export interface Finding {
  readonly rule: 'wrong-value' | 'wrong-response' | 'write-without-effect';
  readonly what: string;
  readonly user: string;
  /** The start of the request to look up, on the machine's monotonic clock. */
  readonly atMs: number;
  readonly traceId?: string | undefined;
}

export interface ContentChecks {
  readonly findings: readonly Finding[];
  /** The number of values in responses that were compared with what had been written. */
  readonly valuesChecked: number;
  /** Whether the writes had different values. */
  readonly hasVariedValues: boolean;
  readonly routeWrites: readonly RouteWrite[];
}

/** An acknowledged write of a route that names a read. */
export interface RouteWrite {
  readonly route: string;
  /** Whether a read judged this write, and could tell it from the others. */
  readonly isFollowed: boolean;
  /** The read after the recovery. It is `waived` if the effect need not last, or is already known to be missing. */
  readonly finalRead: 'judged' | 'failed' | 'skipped' | 'waived';
  /** The latest time at which this write, or a repetition of it, can have taken effect. */
  readonly settledMs: number;
}

const EXCERPT_LENGTH = 120;

/** Shortens a value or a response for a report. */
export const excerptOf = (text: string): string => (text.length > EXCERPT_LENGTH ? `${text.slice(0, EXCERPT_LENGTH)}...` : text);
