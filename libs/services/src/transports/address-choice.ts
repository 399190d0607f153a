/**
 * Chooses the address for each attempt: a healthy one, in the caller's zone if possible, with the fewest calls in flight.
 *
 * An address is avoided after it fails, or after several consecutive calls were abandoned without a response. The second rule
 * detects an address that hangs, because the transport sees a timeout or a hedge only as an unsubscription. After a while, one
 * call probes the address, and any response restores it. If all addresses are avoided, they are tried round robin, because only the circuit
 * rejects calls.
 *
 * Source: Envoy's zone-aware routing, least-request balancing and outlier detection.
 */
import type { Clock } from '@app/time';
import type { Located } from './addresses.js';

/** How long an address is avoided. The time doubles with each probe. */
const AVOID_MIN_MS = 1_000;
const AVOID_MAX_MS = 8_000;
/**
 * A probe also waits for this many responses. Otherwise, at a low call rate every call would be a probe, including each trial
 * call of a half-open circuit.
 */
const RESPONSES_BETWEEN_PROBES = 10;
const ABANDONED_MAX = 3;
/** A call that is abandoned sooner says nothing about the address. */
const ABANDONED_AFTER_MS = 10;

export type AttemptEnd = 'responded' | 'failed' | 'abandoned' | 'unknown';

export interface Attempt<Address> {
  readonly address: Address;
  /** Records the outcome. Only the first call has an effect. */
  readonly end: (how: AttemptEnd) => void;
}

interface AddressState<Address> {
  readonly address: Address;
  readonly isInOtherZone: boolean;
  inFlight: number;
  lastChoice: number;
  abandonedInARow: number;
  /** 0 while the address is healthy. */
  avoidMs: number;
  avoidedUntilMs: number;
  avoidedUntilResponse: number;
}

export class AddressChoice<Address> {
  readonly #states: readonly AddressState<Address>[];
  #choices = 0;
  #responses = 0;

  constructor(
    addresses: readonly Located<Address>[],
    ownZone: string,
    private readonly clock: Clock,
  ) {
    this.#states = addresses.map(({ address, zone }) => ({
      address,
      isInOtherZone: zone !== ownZone,
      inFlight: 0,
      lastChoice: 0,
      abandonedInARow: 0,
      avoidMs: 0,
      avoidedUntilMs: 0,
      avoidedUntilResponse: 0,
    }));
  }

  /**
   * Starts an attempt at the best address.
   * @param excluded must leave at least one address
   * @param tried addresses that an earlier attempt of the same request went to. They rank below other addresses of equal health.
   */
  begin(excluded: ReadonlySet<Address>, tried: ReadonlySet<Address>): Attempt<Address> {
    const beganMs = this.clock.monotonicMs();
    const rankOf = (state: AddressState<Address>): number[] => {
      const { address, isInOtherZone, inFlight, lastChoice } = state;
      const order = this.#isAvoided(state, beganMs)
        ? [1, +tried.has(address), lastChoice]
        : [0, +tried.has(address), +isInOtherZone, inFlight, lastChoice];
      return [+excluded.has(address), ...order];
    };
    const state = this.#states.reduce((best, other) => (isBefore(rankOf(other), rankOf(best)) ? other : best));
    const isProbe = state.avoidMs > 0 && !this.#isAvoided(state, beganMs);
    if (isProbe) this.#avoid(state, Math.min(2 * state.avoidMs, AVOID_MAX_MS));
    state.inFlight++;
    state.lastChoice = ++this.#choices;
    let isOver = false;
    return {
      address: state.address,
      end: (how) => {
        if (!isOver) this.#record(state, how, this.clock.monotonicMs() - beganMs);
        isOver = true;
      },
    };
  }

  #isAvoided({ avoidMs, avoidedUntilMs, avoidedUntilResponse }: AddressState<Address>, nowMs: number): boolean {
    return avoidMs > 0 && (nowMs < avoidedUntilMs || this.#responses < avoidedUntilResponse);
  }

  #record(state: AddressState<Address>, how: AttemptEnd, tookMs: number): void {
    state.inFlight--;
    const hasHung = how === 'abandoned' && tookMs >= ABANDONED_AFTER_MS;
    if (how === 'responded') {
      state.abandonedInARow = state.avoidMs = 0;
      this.#responses++;
    } else if (how === 'failed' || (hasHung && ++state.abandonedInARow >= ABANDONED_MAX)) {
      this.#avoid(state, Math.max(state.avoidMs, AVOID_MIN_MS));
    }
  }

  #avoid(state: AddressState<Address>, forMs: number): void {
    state.avoidMs = forMs;
    state.avoidedUntilMs = this.clock.monotonicMs() + forMs;
    state.avoidedUntilResponse = this.#responses + RESPONSES_BETWEEN_PROBES;
  }
}

function isBefore(rank: readonly number[], other: readonly number[]): boolean {
  const at = rank.findIndex((value, index) => value !== other[index]);
  return at >= 0 && rank[at]! < other[at]!;
}
