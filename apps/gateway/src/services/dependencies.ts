/**
 * The gateway's dependencies: five services, each with its own circuit and bulkhead, so that a failing one affects only its own data. They
 * share one budget for retries. Late calls are hedged by the store client, which knows another replica to ask.
 *
 * The timeouts fit a page of 300 ms with three levels of calls (docs/ENDPOINTS.md). A call that hangs must time out before the page gives
 * up, or the circuit would never count it. So each timeout is shorter than the least time a level can have. A device that sets a shorter
 * deadline does not affect the circuit.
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

/** A service that hangs must open its circuit although only a few pages a second ask for it. */
const ofPages: CircuitPolicy = { ...serviceRead, volumeThreshold: 10 };
const lookups: CircuitPolicy = { ...ofPages, timeoutMs: 120, slow: { callMs: 100, rateThreshold: 0.5 } };
/** The rows and their films, the first two levels. Each has a quarter of the page's time. */
const rowCalls: CircuitPolicy = { ...ofPages, timeoutMs: 70, slow: { callMs: 60, rateThreshold: 0.5 } };

export const CIRCUIT_POLICIES: Readonly<Record<DependencyName, CircuitPolicy>> = {
  films: lookups,
  favorites: lookups,
  bookmarks: lookups,
  ratings: lookups,
  rows: rowCalls,
};

/** The lookups of a page become one call per service, unless they are made at different times or exceed the limit of a call. */
export const lookupCollapsing: CollapsePolicy = { ...pageLookups, keysMax: LOOKUP_MAX };

/** The same policies with times that grow and shrink with those of the pages, so that the circuits still notice first. */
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
   * @param levels of the request. A call that needs every zone is as slow as the slowest one, whatever the state of the service. So it
   * bypasses the circuit, and is not retried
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
