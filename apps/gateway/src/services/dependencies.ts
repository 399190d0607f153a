/**
 * Protects the five services that the gateway depends on. Each has its own circuit and bulkhead, so that a failing service
 * affects only its own data. They share one retry budget. Hedging is left to the store client, which can choose another replica.
 *
 * The timeouts are chosen for a 300 ms page that makes its calls in three consecutive stages (docs/extend/endpoints.md). A
 * hanging call must time out before the page abandons it, or the circuit would never count the failure. Each timeout is therefore
 * shorter than the minimum time that the page allows for that stage. A client that sets a shorter deadline does not affect the
 * circuit.
 */
import {
  briefRetry,
  Bulkhead,
  type CircuitPolicy,
  type CircuitRegistry,
  type CollapsePolicy,
  ExtraLoadBudget,
  pageLookups,
  type Protection,
  serviceRead,
  shortLine,
  tenPercentMore,
} from '@app/circuit';
import { LOOKUP_MAX, type Services } from '@app/services';
import type { Settings } from '@app/settings';
import type { Clock, Random } from '@app/time';
import type { RequestedLevels } from '../http/consistency-header.js';

export type DependencyName = keyof Services;

/** The volume threshold is low, so that the circuit of a hanging service opens even at a few pages per second. */
const ofPages: CircuitPolicy = { ...serviceRead, volumeThreshold: 10 };
const lookups: CircuitPolicy = { ...ofPages, timeoutMs: 120, slow: { callMs: 100, rateThreshold: 0.5 } };
/** The policy for the first two stages, which read the rows and then their films. Each stage has a quarter of the page's time. */
const rowCalls: CircuitPolicy = { ...ofPages, timeoutMs: 70, slow: { callMs: 60, rateThreshold: 0.5 } };

export const CIRCUIT_POLICIES: Readonly<Record<DependencyName, CircuitPolicy>> = {
  films: lookups,
  favorites: lookups,
  bookmarks: lookups,
  ratings: lookups,
  rows: rowCalls,
};

/** Batches a page's lookups into one call per service, unless they are made at different times or exceed the batch size. */
export const lookupCollapsing: CollapsePolicy = { ...pageLookups, keysMax: LOOKUP_MAX };

/** Scales the policies by the `pageTime` setting, so that the circuits still time out before the pages. */
export function circuitPolicies(settings: {
  readonly current: Pick<Settings, 'pageTime'>;
}): Readonly<Record<DependencyName, CircuitPolicy>> {
  const scaled = (policy: CircuitPolicy): CircuitPolicy => ({
    ...policy,
    get timeoutMs() {
      return settings.current.pageTime * policy.timeoutMs;
    },
    ...(policy.slow && {
      slow: {
        ...policy.slow,
        get callMs() {
          return settings.current.pageTime * policy.slow!.callMs;
        },
      },
    }),
  });
  const { films, favorites, bookmarks, ratings, rows } = CIRCUIT_POLICIES;
  return {
    films: scaled(films),
    favorites: scaled(favorites),
    bookmarks: scaled(bookmarks),
    ratings: scaled(ratings),
    rows: scaled(rows),
  };
}

export class ServiceProtections {
  readonly #budget = new ExtraLoadBudget(tenPercentMore);
  readonly #protections: Readonly<Record<DependencyName, Protection>>;

  constructor(
    readonly circuits: CircuitRegistry,
    clock: Clock,
    random: Random,
  ) {
    const extraLoad = { budget: this.#budget, random, retry: briefRetry };
    const protect = (name: DependencyName): Protection => ({
      clock,
      circuit: circuits.circuit(name),
      bulkhead: new Bulkhead(name, shortLine, clock),
      extraLoad,
    });
    this.#protections = {
      films: protect('films'),
      favorites: protect('favorites'),
      bookmarks: protect('bookmarks'),
      ratings: protect('ratings'),
      rows: protect('rows'),
    };
  }

  /**
   * @param levels the request's consistency levels. A call that needs every zone bypasses the circuit and is not retried, because
   *   it is as slow as the slowest zone even if the service is healthy.
   */
  protectionOf(name: DependencyName, { level, fallback }: RequestedLevels = {}): Protection {
    const protection = this.#protections[name];
    if (!needsEveryZone(level) && !needsEveryZone(fallback)) return protection;
    const { clock, bulkhead } = protection;
    return { clock, bulkhead };
  }

  statistics() {
    return { circuits: this.circuits.all().map((circuit) => circuit.statistics()), extraLoad: this.#budget.statistics() };
  }
}

const needsEveryZone = (level: RequestedLevels['level']): boolean => level === 'ALL' || level === 'LINEARIZABLE';
