/**
 * A test kit for endpoints, with all services in memory and in virtual time. A test can make any service, method or key slow,
 * fail or hang.
 *
 *     const fakes = new FakeServices();
 *     fakes.catalog(aFilm('heat-1995', { title: 'Heat', director: 'Michael Mann' }), aFilm('alien-1979'));
 *     fakes.favorite('ada', 'heat-1995');
 *     fakes.rate('ada', 'heat-1995', 5);
 *     fakes.list(notInterested, { user: 'ada', item: 'alien-1979' });
 *
 *     fakes.host(recommendations, { similar: () => ({ films: ['alien-1979'] }) });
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
import { defer, isObservable, Observable, of, Subscription } from 'rxjs';
import { assert, type CallContext, TriptychError } from '@app/contracts';
import type { MemoryListStore } from '@app/list-store/testing';
import type { Film } from '../index.js';
import { type Clock, SimClock } from '@app/time';
import { serviceDeclarations } from '../services/declarations.js';
import { type ListDeclaration, methodsOf, type ServiceCall, type ServiceDeclaration, storedList } from '@app/services';
import type { Services } from '../services/services.js';
import { loadFilms, memoryServices } from './memory-services.js';

type ServiceName = keyof Services;
/** A built-in or hosted service (`films`), or one of its methods (`films.lookup`). */
export type Target = { [S in ServiceName]: S | `${S}.${keyof Services[S] & string}` }[ServiceName] | (string & {});

/** The methods that a test needs. A Promise does not run in virtual time, so return the reply itself or an Observable. */
export type FakeImplementation<S> = {
  readonly [M in keyof S]?: NonNullable<S[M]> extends ServiceCall<infer Request, infer Reply>
    ? (request: Request, context: CallContext) => Reply | Observable<Reply> | Promise<Reply>
    : never;
};

/** The request that writes an entry of a declared list. */
type NewEntry<S> = S extends
  | { readonly add: ServiceCall<infer Request, unknown> }
  | { readonly set: ServiceCall<infer Request, unknown> }
  ? Request
  : never;

type Methods = Readonly<Record<string, ((request: unknown, context: CallContext) => unknown) | undefined>>;

export interface When {
  /** Restricts the rule to calls whose request has this value, such as a user or a film, in a field or an array field. */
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
  readonly #declarations = new Map<string, ServiceDeclaration<unknown>>();
  readonly #implementations = new Map<string, Methods>();
  /** The lists whose methods the test has not replaced. */
  readonly #storedLists = new Set<string>();
  /** The names of all services and methods that have been declared. */
  readonly #targets = new Set<string>();
  #rules: Rule[] = [];
  readonly #counts = new Map<string, Counter>();

  /** @param clock default: a new SimClock */
  constructor(clock?: C) {
    this.clock = clock ?? (new SimClock() as unknown as C);
    const { store, ...services } = memoryServices(this.clock);
    this.store = store;
    this.#plain = services;
    const builtIn = Object.values<ServiceDeclaration<unknown>>(serviceDeclarations);
    for (const declaration of builtIn) this.host(declaration, services[declaration.name as ServiceName]);
    this.services = Object.fromEntries(builtIn.map((one) => [one.name, this.implementation(one)])) as unknown as Services;
  }

  // --- services ---

  /** Adds a declared service, or replaces the methods of a service. Rules and counts then apply to it. */
  host<S>(declaration: ServiceDeclaration<S>, implementation: NoInfer<FakeImplementation<S>>): this {
    this.#declarations.set(declaration.name, declaration);
    this.#implementations.set(declaration.name, implementation as Methods);
    this.#storedLists.delete(declaration.name);
    this.#declare(declaration);
    return this;
  }

  /** @internal Adds the rules and counts to one application's list. Another application may declare that list differently. */
  listOfApplication(declaration: ServiceDeclaration<unknown>, list: object): unknown {
    if (!this.#declarations.has(declaration.name)) this.#hostStored(declaration, list);
    this.#declare(declaration);
    return this.#withRules(declaration, list as Methods);
  }

  /** The built-in and the hosted services. */
  get declarations(): readonly ServiceDeclaration<unknown>[] {
    return [...this.#declarations.values()];
  }

  /** Returns a service with its rules and counts, but without protection. Use it to override a provider in a Nest test. */
  implementation<S>(declaration: ServiceDeclaration<S>): S {
    return this.#withRules(declaration);
  }

  #withRules<S>(declaration: ServiceDeclaration<S>, list?: Methods): S {
    const name = this.#known(declaration.name);
    const methods = methodsOf(declaration).map(([key, { kind }]) => [
      key,
      (request: unknown, context: CallContext) => this.#call(name, key, kind === 'stream', request, context, list),
    ]);
    return Object.fromEntries(methods) as S;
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

  /** Hosts a declared list, and adds entries to it. Errors are those of a write. */
  list<S>(declaration: ListDeclaration<S>, ...entries: readonly NoInfer<NewEntry<S>>[]): this {
    const service = storedList(declaration, this.store, this.clock) as Record<string, ServiceCall<unknown, unknown>>;
    for (const entry of entries) this.#now((service['add'] ?? service['set']!)(entry, this.context()));
    return this.#hostStored(declaration, service);
  }

  // --- behavior ---

  /** Delays each reply by `afterMs`. */
  slow(target: Target, afterMs: number, when: When = {}): this {
    return this.#rule({ ...when, target, afterMs, ends: 'answer' });
  }

  /**
   * Makes calls fail, by default immediately. The default error is STORE_QUORUM_UNAVAILABLE for a built-in service, and
   * SERVICE_FAILED for any other service.
   */
  failing(
    target: Target,
    { error, afterMs = 0, ...when }: When & { readonly error?: Error; readonly afterMs?: number } = {},
  ): this {
    const message = `${target} fails as the test asked`;
    const byDefault = Object.hasOwn(serviceDeclarations, target.split('.')[0]!)
      ? new TriptychError('STORE_QUORUM_UNAVAILABLE', message, { needed: 2, alive: 1 })
      : new TriptychError('SERVICE_FAILED', message);
    return this.#rule({ ...when, target, afterMs, ends: error ?? byDefault });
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
    return this.#counter(this.#known(target)).read();
  }

  // --- internals ---

  #hostStored(declaration: ServiceDeclaration<unknown>, list: object): this {
    this.host(declaration, list);
    this.#storedLists.add(declaration.name);
    return this;
  }

  #declare({ name, methods }: ServiceDeclaration<unknown>): void {
    this.#targets.add(name);
    for (const method of Object.keys(methods)) this.#targets.add(`${name}.${method}`);
  }

  #rule(rule: Rule): this {
    this.#known(rule.target);
    this.#rules.push(rule);
    return this;
  }

  #now(call$: Observable<unknown>): void {
    let isDone = false;
    let failure: unknown;
    call$.subscribe({ complete: () => (isDone = true), error: (error: unknown) => (failure = error) });
    if (failure !== undefined) throw failure;
    assert(isDone, 'a store in memory answers synchronously');
  }

  #counter(target: string): Counter {
    let counter = this.#counts.get(target);
    if (counter === undefined) this.#counts.set(target, (counter = new Counter()));
    return counter;
  }

  /** Rejects an unknown target, because a misspelled target would let a test pass without the intended fault. */
  #known(target: Target): Target {
    assert(this.#targets.has(target), `${target} is not a service or method of these fakes; call host() first`);
    return target;
  }

  #call(
    name: string,
    key: string,
    isStream: boolean,
    request: unknown,
    context: CallContext,
    list?: Methods,
  ): Observable<unknown> {
    const method = `${name}.${key}`;
    const call$ = defer(() => {
      const implementation = list && this.#storedLists.has(name) ? list : this.#implementations.get(name)!;
      const substitute = this.#declarations.get(name)!.details?.[key]?.substitute;
      if (implementation[key] === undefined && substitute !== undefined)
        return substitute(this.implementation(this.#declarations.get(name)!), request, context);
      assert(implementation[key] !== undefined, `the fake of ${name} lacks the method ${key}`);
      const reply = implementation[key](request, context);
      return isObservable(reply) || reply instanceof Promise ? reply : of(reply);
    });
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
          call$.subscribe({
            next: (value) => {
              // A client may unsubscribe as soon as it has the only reply.
              if (!isStream) end = 'answered';
              subscriber.next(value);
            },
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

const namedIn = (request: unknown, key: string): boolean =>
  Object.values(Object(request) as object)
    .flat()
    .includes(key);
