/** Calls services and advances virtual time until they reply. Used by services-contract.ts. */
import type { Observable } from 'rxjs';
import { assert, type CallContext, type TriptychError } from '@app/contracts';
import type { WriteFailure } from '@app/list-store';
import type { SimClock } from '@app/time';
import type { Services } from '../services/services.js';

export interface ServicesHarness {
  readonly services: Services;
  readonly clock: SimClock;
  /** Makes the dependencies of the services stop responding. */
  stall(): void;
  /** Returns the number of open calls from the services to their dependencies. */
  inFlight(): number;
  /** Drops the reply to the next write. `applied` determines whether the write takes effect. */
  loseNextReply(applied: boolean): void;
}

export interface Settled<T> {
  /** In order: 'value', 'complete', or the error's code. */
  readonly signals: readonly string[];
  readonly value?: T;
  readonly error?: WriteFailure;
  readonly tookMs: number;
}

export const TIMEOUT_MS = 2_000;

export class ServicesDriver {
  readonly services: Services;
  readonly clock: SimClock;

  constructor(readonly harness: ServicesHarness) {
    this.services = harness.services;
    this.clock = harness.clock;
  }

  context(timeoutMs = TIMEOUT_MS): CallContext {
    return {
      deadlineMs: this.clock.monotonicMs() + timeoutMs,
      traceId: 'contract',
      priority: 'read',
      principal: { kind: 'device', name: 'ada' },
    };
  }

  answer<T>(call$: Observable<T>): T {
    const { value, error } = this.settle(call$);
    if (error !== undefined) throw error;
    return value!;
  }

  failure(call$: Observable<unknown>): WriteFailure {
    const { error, signals } = this.settle(call$);
    assert(error !== undefined, `the call should have failed, but: ${signals.join()}`);
    return error;
  }

  settle<T>(call$: Observable<T>): Settled<T> {
    const beganMs = this.clock.monotonicMs();
    const settled: { signals: string[]; value?: T; error?: WriteFailure; tookMs: number } = { signals: [], tookMs: 0 };
    let isOver = false;
    const end = (): void => {
      isOver = true;
      settled.tookMs = this.clock.monotonicMs() - beganMs;
    };
    call$.subscribe({
      next: (value) => {
        settled.signals.push('value');
        settled.value = value;
      },
      error: (error: TriptychError) => {
        settled.signals.push(error.code ?? String(error));
        settled.error = error;
        end();
      },
      complete: () => {
        settled.signals.push('complete');
        end();
      },
    });
    assert(
      this.clock.runUntil(() => isOver, 10 * TIMEOUT_MS),
      `no end within ${10 * TIMEOUT_MS} ms`,
    );
    return settled;
  }

  /** Advances time enough for started calls to reach the dependencies. */
  pause(): void {
    this.clock.advance(50);
  }

  // --- shortcuts ---

  addFavorites(user: string, ...films: readonly string[]): void {
    for (const film of films) this.answer(this.services.favorites.add({ user, film }, this.context()));
  }

  favoritesOf(user: string): string[] {
    return this.answer(this.services.favorites.page({ user, limit: 500 }, this.context())).items.map(({ film }) => film);
  }
}

/** Runs a test with new services. */
export type RunClause = (test: (driver: ServicesDriver) => void) => () => void;
