/** The load of a run. The same plan and seed produce the same requests at the same times, regardless of the responses. */
import type { OwnRoutes } from './action.js';
import type { ArrivalPlan } from './arrivals.js';
import type { CheckedList } from './checked-list.js';
import type { PatiencePolicy } from './device.js';
import type { Gateways } from './node-http.js';

export interface Mix {
  /** Relative weights of the operations. A weight of 0 disables the operation. */
  readonly list: number;
  readonly add: number;
  readonly remove: number;
  readonly move: number;
  readonly home: number;
  /** The weights of custom routes, by name. */
  readonly [route: string]: number;
}

export const DEFAULT_MIX: Mix = { list: 60, add: 20, remove: 12, move: 3, home: 5 };

export interface LoadPlan extends ArrivalPlan {
  readonly seed: number;
  readonly gateways: Gateways;
  /** The region of each entry of `gateways`, if the drill spans regions. */
  readonly regions?: readonly string[] | undefined;
  /** Whether a load balancer chooses the zone of each request. */
  readonly isBalanced?: boolean;
  /** Films of the deployment's catalog. The load generates ids once it has used all of these. */
  readonly films?: readonly string[];
  /** Limit on the requests per second that fill, read back and clear the lists; default: no limit. */
  readonly setUpPerS?: number;
  /** Prefix of the user names. It must be new, so that the lists start empty. */
  readonly userPrefix: string;
  /** The start of every request's trace id, by which a service fault recognizes the load. Unset if there is no such fault. */
  readonly tracePrefix?: string | undefined;
  readonly users: number;
  /** Zipf exponent of the users' activity. */
  readonly skew: number;
  /** Initial number of films per list. The size stays roughly constant during the run. */
  readonly listSize: number;
  readonly list?: CheckedList;
  /** Further bodies for the adds, so that a stale or misplaced value differs from the right one. */
  readonly otherBodies?: readonly string[];
  /** Whether the user chose the list's value. An application may then change the other values, which the drill omits. */
  readonly isValueGiven?: boolean;
  /** The lists that the cleanup clears if the gateways export no user. Absent if they do. */
  readonly otherLists?: readonly string[] | undefined;
  /** The operations that the mix asked for, but that the gateways do not serve. */
  readonly omitted?: readonly string[];
  readonly mix: Mix;
  /** The custom routes that the mix includes. */
  readonly routes?: OwnRoutes;
  /** Fraction of requests that come from devices that fail over. The rest come from single-zone clients. */
  readonly roamingShare: number;
  /** Fraction of a roaming device's adds that it immediately reads back through the next zone. */
  readonly readBackShare: number;
  readonly patience: PatiencePolicy;
  /** Event streams per gateway. 0 if the gateways do not serve events. */
  readonly watchersPerZone: number;
  /** Whether the engine offers LINEARIZABLE; default: true. */
  readonly hasLinearizable?: boolean;
  /** The gateways' `request-timeout`. Plain devices need it, and do not run without it. */
  readonly requestTimeoutMs?: number | undefined;
  /** Number of generator processes; default: 1. Each generates the whole schedule, but sends only its own users' requests. */
  readonly generators?: number;
  /** The zero-based index of this generator. */
  readonly generatorIndex?: number;
}

/** A few small lists are only used at LINEARIZABLE, so that their history can be checked for linearizability. */
export const LINEARIZABLE_USERS = 4;
export const LINEARIZABLE_FILMS = 8;
export const LINEARIZABLE_SHARE = 0.03;

/** Each plain device has a list of its own. */
export const PLAIN_USERS = 6;
