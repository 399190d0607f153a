/**
 * Defines how the devices of a seed behave. Ordinary devices rarely have a write of unknown outcome, and resolve it quickly.
 * Erratic devices have such writes constantly, and use their tokens in every way that the API allows.
 */
import type { SeededRandom } from '@app/time';

/** Each number is a probability per operation, from 0 to 1. */
export interface Habits {
  /** The COMMIT of a write is lost on its way to the store, or arrives seconds after the device has given up. */
  readonly delaysCommit: number;
  /** The next operation concerns the same film as the last one, so that writes of unknown outcome form chains. */
  readonly staysWithFilm: number;
  /** After a write of unknown outcome, the next write to the same film is a retry. */
  readonly retries: number;
  /** A write that follows one of unknown outcome carries only the session token, and not the retry token. */
  readonly omitsRetryToken: number;
  /** The device repeats an old write that has since been overridden or acknowledged. */
  readonly repeatsOldWrite: number;
  /** The device goes back to tokens that it held earlier. */
  readonly usesStaleTokens: number;
  /** The device copies the session and retry tokens of another device, and both keep using them. */
  readonly sharesTokens: number;
  /**
   * A remove of unknown outcome may take effect at any time, so it excuses every later loss of its film. The checks are strictest
   * when devices never remove, or retry each remove until it is acknowledged.
   */
  readonly removes: 'freely' | 'until acknowledged' | 'never';
}

export const ORDINARY: Habits = {
  delaysCommit: 0,
  staysWithFilm: 0,
  retries: 0.6,
  omitsRetryToken: 0,
  repeatsOldWrite: 0,
  usesStaleTokens: 0,
  sharesTokens: 0,
  removes: 'freely',
};

/** Each habit is absent from some seeds, because one habit can hide the bugs that another would reveal (swarm testing). */
export function erraticHabits(random: SeededRandom): Habits {
  return {
    delaysCommit: random.pick([0.3, 0.6]),
    staysWithFilm: random.pick([0.5, 0.9]),
    retries: random.pick([0, 0.2]),
    omitsRetryToken: random.pick([0, 0.5, 1]),
    repeatsOldWrite: random.pick([0, 0.1]),
    usesStaleTokens: random.pick([0, 0.05]),
    sharesTokens: random.pick([0, 0.05]),
    removes: random.pick(['freely', 'until acknowledged', 'until acknowledged', 'never']),
  };
}
