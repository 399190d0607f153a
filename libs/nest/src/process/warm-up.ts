/**
 * Delays readiness until the gateway is warm. Once the store is reachable, the warm-up exercises adds and lists (rehearsal.ts), and
 * then runs the step of a feature module, if there is one. Both steps have a timeout, because a cold gateway is better than none.
 */
import type { EventEmitter } from 'node:events';
import {
  catchError,
  concat,
  concatMap,
  defer,
  EMPTY,
  expand,
  filter,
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
import type { TriptychError } from '@app/contracts';
import type { Clock } from '@app/time';
import type { Readiness } from '../health/readiness.js';

/** The rehearsal needs about 2 s of a slow core, which the gateways of a local cluster share. Half of it leaves a gateway too slow. */
const REHEARSAL_MAX_MS = 8_000;
const FEATURE_MAX_MS = 5_000;
const CONNECT_MAX_MS = 2_000;
const PORT_POLL_MS = 20;
const RETRY_MS = 100;

const STOP_EVENTS = ['SIGTERM', 'SIGINT', 'disconnect'] as const;
export type StopEvent = (typeof STOP_EVENTS)[number];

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
    private readonly clock: Clock,
    private readonly unavailableReason: () => TriptychError | null,
  ) {}

  /** Also true if no warm-up was started. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** Starts the warm-up immediately, and returns a function that stops it. */
  begin(rehearsal$: Observable<never> = EMPTY, feature$: Observable<never> = EMPTY): () => void {
    this.#isOver = false;
    const { clock } = this;
    const within = (timeoutMs: number, step$: Observable<never>): Observable<never> =>
      defer(() => step$.pipe(withDeadline(clock, clock.monotonicMs() + timeoutMs))).pipe(catchError(() => EMPTY));
    const reachable$ = untilTrue(clock, () => of(this.unavailableReason() === null));
    const steps$ = concat(reachable$, within(REHEARSAL_MAX_MS, rehearsal$), within(FEATURE_MAX_MS, feature$));
    const subscription = steps$.subscribe({ complete: () => (this.#isOver = true) });
    return () => subscription.unsubscribe();
  }
}

/** Repeats `attempt` until it emits true, and then completes. */
export function untilTrue(clock: Clock, attempt: () => Observable<boolean>): Observable<never> {
  return defer(attempt).pipe(
    expand((isDone) => (isDone ? EMPTY : pause(clock, RETRY_MS).pipe(concatMap(attempt)))),
    filter(Boolean),
    take(1),
    ignoreElements(),
  );
}
