/**
 * A test kit for endpoints, with all services in memory and in virtual time. A test can make any service, method or key slow,
 * fail or hang.
 *
 *     const fakes = new FakeServices();
 *     fakes.catalog(aFilm('heat-1995', { title: 'Heat', director: 'Michael Mann' }), aFilm('alien-1979'));
 *     fakes.favorite('ada', 'heat-1995');
 *     fakes.rate('ada', 'heat-1995', 5);
 *
 *     fakes.slow('films', 50);                                // every catalog call takes 50 ms
 *     fakes.slow('films.lookup', 200, { key: 'alien-1979' }); // lookups of this film take 200 ms
 *     fakes.failing('ratings');                               // fails with STORE_QUORUM_UNAVAILABLE, or a custom error
 *     fakes.hanging('bookmarks');                             // hangs until the caller's deadline
 *
 *     const { value, tookMs } = fakes.outcome(home(fakes.services, { user: 'ada' }, fakes.context(300)));
 *     expect(tookMs).toBe(200);
 *     expect(fakes.calls('films.lookup')).toMatchObject({ made: 1, inFlightMost: 1, tornDown: 0 });
 *
 * The fakes honor the service contract: calls are cold, end once, are cancelled with their caller, and never outlive its
 * deadline. Like a service in another process, `fakes.services.rows` is not affected by the rules for favorites and films. To
 * test the whole chain, build `storedRows` from `fakes.services`. See marbles.ts for marble diagrams.
 */
import { Observable, Subscription } from 'rxjs';
import { assert, type CallContext, TriptychError } from '@app/contracts';
import type { MemoryListStore } from '@app/list-store/testing';
import type { Film } from '@app/films';
import { type Clock, SimClock } from '@app/time';
import type { ServiceCall } from '../service.js';
import type { Services } from '../services.js';
import { loadFilms, memoryServices } from './memory-services.js';

type ServiceName = keyof Services;
/** A service (`films`) or one of its methods (`films.lookup`). */
export type Target = { [S in ServiceName]: S | `${S}.${keyof Services[S] & string}` }[ServiceName];

export interface When {
  /** Only calls whose request contains this user, film, row or genre. */
  readonly key?: string;
}

/** How calls behave. The last matching rule applies. */
interface Rule extends When {
  readonly target: Target;
  readonly afterMs: number;
  /** How the call ends: with the normal reply, by hanging until the deadline, or with an error. */
  readonly ends: 'answer' | 'never' | Error;
}

/** Counts the calls of a method or service. */
export interface CallCount {
  readonly made: number;
  readonly inFlight: number;
  /** The peak number of concurrent calls. */
  readonly inFlightMost: number;
  readonly answered: number;
  readonly failed: number;
  /** Calls that were unsubscribed before they ended. */
  readonly tornDown: number;
  /** In call order. */
  readonly requests: readonly unknown[];
}

export interface Outcome<T> {
  readonly value?: T;
  readonly error?: TriptychError;
  readonly tookMs: number;
}

export class FakeServices<C extends Clock = SimClock> {
  readonly services: Services;
  /** The store behind the services, for direct access. */
  readonly store: MemoryListStore;
  readonly clock: C;
  /** Services without rules, used to fill the store. */
  readonly #plain: Services;
  #rules: Rule[] = [];
  readonly #counts = new Map<string, Counter>();

  /** @param clock default: a new SimClock */
  constructor(clock?: C) {
    this.clock = clock ?? (new SimClock() as unknown as C);
    const { store, ...services } = memoryServices(this.clock);
    this.store = store;
    this.#plain = services;
    this.services = Object.fromEntries(
      Object.entries(services).map(([name, service]) => [name, this.#scripted(name as ServiceName, service)]),
    ) as unknown as Services;
  }

  // --- data ---

  catalog(...films: readonly Film[]): this {
    loadFilms(this.store, films);
    return this;
  }

  favorite(user: string, ...films: readonly string[]): this {
    for (const film of films) this.#now(this.#plain.favorites.add({ user, film }, this.context()));
    return this;
  }

  bookmark(user: string, film: string, secondsWatched: number): this {
    this.#now(this.#plain.bookmarks.set({ user, film, value: secondsWatched }, this.context()));
    return this;
  }

  rate(user: string, film: string, stars: number): this {
    this.#now(this.#plain.ratings.set({ user, film, value: stars }, this.context()));
    return this;
  }

  // --- behavior ---

  /** Delays each reply by `afterMs`. */
  slow(target: Target, afterMs: number, when: When = {}): this {
    return this.#rule({ ...when, target, afterMs, ends: 'answer' });
  }

  /** Fails, by default immediately with STORE_QUORUM_UNAVAILABLE. */
  failing(
    target: Target,
    { error, afterMs = 0, ...when }: When & { readonly error?: Error; readonly afterMs?: number } = {},
  ): this {
    const tooFewReplicas = new TriptychError('STORE_QUORUM_UNAVAILABLE', `${target} fails as the test asked`, {
      needed: 2,
      alive: 1,
    });
    return this.#rule({ ...when, target, afterMs, ends: error ?? tooFewReplicas });
  }

  /** Makes calls hang, so that each caller gets DEADLINE_EXCEEDED at its deadline. */
  hanging(target: Target, when: When = {}): this {
    return this.#rule({ ...when, target, afterMs: Infinity, ends: 'never' });
  }

  /** Removes all rules. Calls in flight are not affected. */
  healed(): this {
    this.#rules = [];
    return this;
  }

  // --- calls ---

  /** Returns the context of a client request with this timeout. */
  context(timeoutMs = 300): CallContext {
    return {
      deadlineMs: this.clock.monotonicMs() + timeoutMs,
      traceId: 'test',
      priority: 'read',
      principal: { kind: 'device', name: 'test' },
    };
  }

  /** Runs a call to its end in virtual time and returns the last value. */
  outcome<T>(this: FakeServices<SimClock>, call$: Observable<T>, withinMs = 60_000): Outcome<T> {
    const beganMs = this.clock.monotonicMs();
    let end: Outcome<T> | undefined;
    let value: T | undefined;
    const tookMs = (): number => this.clock.monotonicMs() - beganMs;
    call$.subscribe({
      next: (heard) => (value = heard),
      error: (error: TriptychError) => (end = { error, tookMs: tookMs() }),
      complete: () => (end = { ...(value !== undefined && { value }), tookMs: tookMs() }),
    });
    assert(
      this.clock.runUntil(() => end !== undefined, withinMs),
      `no end within ${withinMs} ms`,
    );
    return end!;
  }

  calls(target: Target): CallCount {
    return this.#counter(target).read();
  }

  // --- internals ---

  #rule(rule: Rule): this {
    this.#rules.push(rule);
    return this;
  }

  #now(call$: Observable<unknown>): void {
    let isDone = false;
    call$.subscribe({ complete: () => (isDone = true) });
    assert(isDone, 'a store in memory answers synchronously');
  }

  #counter(target: string): Counter {
    let counter = this.#counts.get(target);
    if (counter === undefined) this.#counts.set(target, (counter = new Counter()));
    return counter;
  }

  #scripted(name: ServiceName, service: object): object {
    return Object.fromEntries(
      Object.entries(service as Record<string, ServiceCall<object, unknown>>).map(([method, call]) => [
        method,
        (request: object, context: CallContext) => this.#call(name, `${name}.${method}` as Target, call, request, context),
      ]),
    );
  }

  #call(
    name: ServiceName,
    method: Target,
    call: ServiceCall<object, unknown>,
    request: object,
    context: CallContext,
  ): Observable<unknown> {
    const counters = [this.#counter(name), this.#counter(method)];
    return new Observable((subscriber) => {
      const rule = this.#rules.findLast(
        ({ target, key }) => (target === name || target === method) && (key === undefined || namedIn(request, key)),
      );
      let end: keyof Ends = 'tornDown';
      for (const counter of counters) counter.begin(request);
      const work = new Subscription();
      work.add(() => {
        for (const counter of counters) counter.end(end);
      });
      const fail = (error: unknown): void => {
        end = 'failed';
        work.unsubscribe();
        subscriber.error(error);
      };
      const answer = (): void => {
        work.add(
          call(request, context).subscribe({
            next: (value) => subscriber.next(value),
            error: fail,
            complete: () => {
              end = 'answered';
              work.unsubscribe();
              subscriber.complete();
            },
          }),
        );
      };
      const { afterMs, ends } = rule ?? ({ afterMs: 0, ends: 'answer' } as const);
      const leftMs = context.deadlineMs - this.clock.monotonicMs();
      const settle = (): void => (ends === 'answer' ? answer() : fail(ends));
      if (leftMs <= afterMs) {
        const late = new TriptychError('DEADLINE_EXCEEDED', 'the deadline passed before an answer arrived', { lateMs: 0 });
        if (leftMs < Infinity) work.add(this.clock.after(Math.max(0, leftMs), () => fail(late)));
      } else if (afterMs === 0) settle();
      else work.add(this.clock.after(afterMs, settle));
      return work;
    });
  }
}

type Ends = Pick<CallCount, 'answered' | 'failed' | 'tornDown'>;

class Counter {
  readonly #requests: unknown[] = [];
  readonly #ends = { answered: 0, failed: 0, tornDown: 0 };
  #inFlight = 0;
  #inFlightMost = 0;

  begin(request: unknown): void {
    this.#requests.push(request);
    this.#inFlight++;
    this.#inFlightMost = Math.max(this.#inFlightMost, this.#inFlight);
  }

  end(how: keyof Ends): void {
    this.#inFlight--;
    this.#ends[how]++;
  }

  read(): CallCount {
    return {
      made: this.#requests.length,
      inFlight: this.#inFlight,
      inFlightMost: this.#inFlightMost,
      ...this.#ends,
      requests: [...this.#requests],
    };
  }
}

function namedIn(request: object, key: string): boolean {
  const { user, film, films, row, genre } = request as {
    user?: string;
    film?: string;
    films?: readonly string[];
    row?: string;
    genre?: string;
  };
  return [user, film, row, genre].includes(key) || (films?.includes(key) ?? false);
}
