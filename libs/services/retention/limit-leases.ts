/**
 * 0.4.0 has no record of limits. Each of its processes keeps renewing its own limits as a lease in the list's published declaration,
 * and its sweep applies the last lease. An upgrade starts from these leases, and keeps publishing them for that sweep.
 */
import { type Item, PUBLISHED_LIMITS_VALID_MS } from '@app/contracts';
import { covers, limitsProblem, type ListLimits, widest } from './limits.js';

export interface Lease extends ListLimits {
  /** In ms since 1970. */
  readonly renewedAtMs?: number;
  /** When the trial began. */
  readonly sinceMs?: number;
  /** Whether the lease has replaced the declaration of a release before 0.4.0, which renews nothing. */
  readonly followsOlder?: boolean;
  /** Set if the lease states the limits in force, instead of those that its process declares. */
  readonly isInForce?: boolean;
}

/** A lease beside an older release lapses until it has been renewed for this long. */
const TRIAL_MS = 7 * 86_400_000;

export const leaseOf = (all: readonly ListLimits[], nowMs: number): Lease => ({
  ...widest(all),
  renewedAtMs: Math.round(nowMs),
  isInForce: true,
});

/** An application can publish any value. */
function contentOf({ value }: Pick<Item, 'value'>): { readonly lease?: Lease } {
  try {
    return Object(JSON.parse(Buffer.from(value.subarray(1)).toString()));
  } catch {
    return {};
  }
}

export const withLease = (declaration: Item, lease: Lease): Uint8Array =>
  Buffer.from(`\u0001${JSON.stringify({ ...contentOf(declaration), lease })}`);

const leaseIn = (declaration: Item): Lease => Object(contentOf(declaration).lease ?? { followsOlder: true });

/** Returns the limits in a declaration's lease. An invalid lease has none. */
export function limitsOfDeclaration(declaration: Pick<Item, 'value'>): ListLimits {
  const { keepNewest, expireAfterMs } = Object(contentOf(declaration).lease) as Lease;
  return limitsProblem({ keepNewest, expireAfterMs }) === null ? widest([{ keepNewest, expireAfterMs }]) : {};
}

/**
 * Returns the limits that the leases of a registered list add to its record. For a list without a record, these are the limits in force.
 * @param declarations one for each name that the list has had
 */
export function leasedLimits(declarations: readonly Item[], recorded: readonly ListLimits[], nowMs: number): ListLimits[] {
  const isRunning = ({ writtenAtMs }: Item): boolean => Math.abs(nowMs - writtenAtMs) < PUBLISHED_LIMITS_VALID_MS;
  const lastMs = Math.max(...declarations.map(({ writtenAtMs }) => writtenAtMs));
  const last = declarations.filter(({ writtenAtMs }) => lastMs - writtenAtMs < PUBLISHED_LIMITS_VALID_MS);
  // The last lease can be newer than the record after a rollback.
  const isLooser = (one: Item): boolean =>
    last.includes(one) && !recorded.some((limits) => covers(limits, limitsOfDeclaration(one)));
  if (recorded.length > 0)
    return declarations.filter((one) => !leaseIn(one).isInForce && (isRunning(one) || isLooser(one))).map(limitsOfDeclaration);
  const hasLapsed = (one: Item): boolean => {
    const { renewedAtMs = NaN, sinceMs = NaN, isInForce } = leaseIn(one);
    const followsOlder = declarations.some((other) => leaseIn(other).followsOlder);
    return !isInForce && followsOlder && !isRunning(one) && !(renewedAtMs - sinceMs >= TRIAL_MS);
  };
  return last.length === 0 ? [{}] : last.map((one) => (hasLapsed(one) ? {} : limitsOfDeclaration(one)));
}
