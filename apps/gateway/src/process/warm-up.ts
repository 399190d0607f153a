/**
 * Delays readiness until the gateway is warm. Once the store is reachable, the warm-up runs two steps:
 * 1. It exercises adds and lists (rehearsal.ts).
 * 2. It warms up the home page, whose 300 ms deadline is too short for empty caches, new connections and cold code. It reads the
 *   films of each row of the page, one row at a time, and then builds pages until one is complete.
 *
 * Both steps have a timeout, because a cold gateway is better than none.
 */
import type { EventEmitter } from 'node:events';
import type { Type } from '@nestjs/common';
import {
  catchError,
  concat,
  concatMap,
  defer,
  EMPTY,
  expand,
  filter,
  from,
  fromEvent,
  ignoreElements,
  map,
  merge,
  type Observable,
  of,
  repeat,
  take,
} from 'rxjs';
import { pause, withDeadline } from '@app/circuit';
import { type CallContext, serviceContext, type TriptychError } from '@app/contracts';
import { type SessionMemory, SessionToken } from '@app/list-store';
import { rowsDeclaration } from '@app/films/services';
import { DEFAULT_SETTINGS } from '@app/settings';
import type { Clock } from '@app/time';
import type { Readiness } from '@app/nest/health/readiness';
import { RequestContext } from '@app/nest/request/request-context';
import { RequestScope } from '@app/nest/request/request-scope';
import type { ServiceLayer } from '../services/service-layer.js';

/** The rehearsal needs about 2 s of a slow core, which the gateways of a local cluster share. Half of it leaves a gateway too slow. */
const REHEARSAL_MAX_MS = 8_000;
const PAGES_MAX_MS = 5_000;
const CONNECT_MAX_MS = 2_000;
const PORT_POLL_MS = 20;
const RETRY_MS = 100;
const PAGE_TIMEOUT_MS = 300;
const LIST_TIMEOUT_MS = 2_000;
/** Requests the maximum number of rows. */
const PAGE = { rows: 12, columns: 25 };
/** The warm-up reads the lists of this user, and never writes them. */
const USER = 'warm-up';

const STOP_EVENTS = ['SIGTERM', 'SIGINT', 'disconnect'] as const;
export type StopEvent = (typeof STOP_EVENTS)[number];

/** What a gateway warms up. */
export abstract class WarmUpRoutes {
  /** The module that serves the favorites. */
  abstract readonly favorites: Type;
}

/** The controller of the home page. */
export abstract class WarmUpPage {
  abstract getHome(
    context: RequestContext,
    path: { userId: string },
    size: typeof PAGE,
  ): Observable<{ readonly degraded: readonly unknown[] }>;
}

export interface WarmUpPorts {
  readonly home: WarmUpPage;
  readonly clock: Clock;
  readonly sessionMemory: SessionMemory;
  readonly unavailableReason: () => TriptychError | null;
  /** Set if the gateway may not read all lists of the home page. */
  readonly skipsPages?: boolean | undefined;
}

/**
 * Emits null once the gateway should open its port. Devices do not check readiness: a closed port sends them to the next zone at once,
 * whereas a gateway that is warming up would keep them waiting. A gateway that cannot serve opens its port, to tell them why.
 * @param events the process. If it is asked to stop first, that event is emitted instead.
 */
export function untilWarm(
  readiness: Pick<Readiness, 'isWarm' | 'unavailableReason'>,
  clock: Clock,
  events: EventEmitter,
): Observable<StopEvent | null> {
  const connectByMs = clock.monotonicMs() + CONNECT_MAX_MS;
  const mayListen = (): boolean =>
    readiness.isWarm || (clock.monotonicMs() >= connectByMs && readiness.unavailableReason() !== null);
  const open$ = pause(clock, PORT_POLL_MS).pipe(
    repeat(),
    filter(mayListen),
    map(() => null),
  );
  return merge(open$, ...STOP_EVENTS.map((event) => fromEvent(events, event, () => event))).pipe(take(1));
}

export class WarmUp {
  #isOver = true;

  constructor(
    private readonly layer: ServiceLayer,
    private readonly ports: WarmUpPorts,
  ) {}

  /** Also true if no warm-up was started. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /**
   * Starts the warm-up immediately, and returns a function that stops it.
   * @param rehearsal$ completes when adds and lists have been exercised
   */
  begin(rehearsal$: Observable<never> = EMPTY): () => void {
    this.#isOver = false;
    const { clock } = this.ports;
    const within = (timeoutMs: number, step$: Observable<never>): Observable<never> =>
      defer(() => step$.pipe(withDeadline(clock, clock.monotonicMs() + timeoutMs))).pipe(catchError(() => EMPTY));
    const pages$ = this.ports.skipsPages ? EMPTY : concat(this.#readLists(), this.#makePages());
    const steps$ = concat(this.#untilReachable(), within(REHEARSAL_MAX_MS, rehearsal$), within(PAGES_MAX_MS, pages$));
    const subscription = steps$.subscribe({ complete: () => (this.#isOver = true) });
    return () => subscription.unsubscribe();
  }

  #untilReachable(): Observable<never> {
    return this.#repeatedly(() => of(this.ports.unavailableReason() === null));
  }

  #readLists(): Observable<never> {
    const rows = this.layer.registry.unprotected(rowsDeclaration);
    return defer(() => rows.rows({ user: USER, limit: PAGE.rows }, this.#context(LIST_TIMEOUT_MS))).pipe(
      concatMap(({ rows: listed }) => from(listed)),
      concatMap(({ id }) =>
        rows.films({ user: USER, row: id, limit: PAGE.columns }, this.#context(LIST_TIMEOUT_MS)).pipe(catchError(() => EMPTY)),
      ),
      ignoreElements(),
      catchError(() => EMPTY),
    );
  }

  #makePages(): Observable<never> {
    return this.#repeatedly(() => {
      const session = SessionToken.begin(this.ports.sessionMemory);
      const scope = new RequestScope({ levels: {}, session, settings: DEFAULT_SETTINGS });
      const context = new RequestContext(this.#context(PAGE_TIMEOUT_MS), scope, this.ports.clock.monotonicMs());
      return this.ports.home.getHome(context, { userId: USER }, PAGE).pipe(
        map(({ degraded }) => degraded.length === 0),
        catchError(() => of(false)),
      );
    });
  }

  /** Repeats `attempt` until it emits true, and then completes. */
  #repeatedly(attempt: () => Observable<boolean>): Observable<never> {
    return defer(attempt).pipe(
      expand((isDone) => (isDone ? EMPTY : pause(this.ports.clock, RETRY_MS).pipe(concatMap(attempt)))),
      filter(Boolean),
      take(1),
      ignoreElements(),
    );
  }

  #context(timeoutMs: number): CallContext {
    return serviceContext('warm-up', this.ports.clock.monotonicMs() + timeoutMs, 'read');
  }
}
