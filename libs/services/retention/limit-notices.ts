/**
 * 0.4.0 has no record of limits. Each of its processes keeps renewing its own limits as a notice in the list's published declaration,
 * and its sweep applies the last notice. An upgrade starts from these notices, and keeps publishing them for that sweep.
 * The stored field is named `lease`.
 */
import { type Item, PUBLISHED_LIMITS_VALID_MS } from '@app/contracts';
import { covers, limitsProblem, type ListLimits, widest } from './limits.js';

export interface Notice extends ListLimits {
  /** In ms since 1970. */
  readonly renewedAtMs?: number;
  /** When the trial began. */
  readonly sinceMs?: number;
  /** Whether the notice has replaced the declaration of a release before 0.4.0, which renews nothing. */
  readonly followsOlder?: boolean;
  /** Set if the notice states the limits in force, instead of those that its process declares. */
  readonly isInForce?: boolean;
}

/** A notice beside an older release lapses until it has been renewed for this long. */
const TRIAL_MS = 7 * 86_400_000;

export const noticeOf = (all: readonly ListLimits[], nowMs: number): Notice => ({
  ...widest(all),
  renewedAtMs: Math.round(nowMs),
  isInForce: true,
});

/** An application can publish any value. */
function contentOf({ value }: Pick<Item, 'value'>): { readonly lease?: Notice } {
  try {
    return Object(JSON.parse(Buffer.from(value.subarray(1)).toString()));
  } catch {
    return {};
  }
}

export const withNotice = (declaration: Item, notice: Notice): Uint8Array =>
  Buffer.from(`\u0001${JSON.stringify({ ...contentOf(declaration), lease: notice })}`);

const noticeIn = (declaration: Item): Notice => Object(contentOf(declaration).lease ?? { followsOlder: true });

/** Returns the limits in a declaration's notice. An invalid notice has none. */
export function limitsOfDeclaration(declaration: Pick<Item, 'value'>): ListLimits {
  const { keepNewest, expireAfterMs } = Object(contentOf(declaration).lease) as Notice;
  return limitsProblem({ keepNewest, expireAfterMs }) === null ? widest([{ keepNewest, expireAfterMs }]) : {};
}

/**
 * Returns the limits that the notices of a registered list add to its record. For a list without a record, these are the limits in force.
 * @param declarations one for each name that the list has had
 */
export function noticedLimits(declarations: readonly Item[], recorded: readonly ListLimits[], nowMs: number): ListLimits[] {
  const isRunning = ({ writtenAtMs }: Item): boolean => Math.abs(nowMs - writtenAtMs) < PUBLISHED_LIMITS_VALID_MS;
  const lastMs = Math.max(...declarations.map(({ writtenAtMs }) => writtenAtMs));
  const last = declarations.filter(({ writtenAtMs }) => lastMs - writtenAtMs < PUBLISHED_LIMITS_VALID_MS);
  // The last notice can be newer than the record after a rollback.
  const isLooser = (one: Item): boolean =>
    last.includes(one) && !recorded.some((limits) => covers(limits, limitsOfDeclaration(one)));
  if (recorded.length > 0)
    return declarations.filter((one) => !noticeIn(one).isInForce && (isRunning(one) || isLooser(one))).map(limitsOfDeclaration);
  const hasLapsed = (one: Item): boolean => {
    const { renewedAtMs = NaN, sinceMs = NaN, isInForce } = noticeIn(one);
    const followsOlder = declarations.some((other) => noticeIn(other).followsOlder);
    return !isInForce && followsOlder && !isRunning(one) && !(renewedAtMs - sinceMs >= TRIAL_MS);
  };
  return last.length === 0 ? [{}] : last.map((one) => (hasLapsed(one) ? {} : limitsOfDeclaration(one)));
}
