/**
 * Runs an application's own readiness checks. They run in the background instead of for each probe, so that anonymous requests
 * cannot load a dependency, and so that `status` and the metrics agree with /health/ready.
 */
import { Inject, Injectable, type OnApplicationBootstrap, type OnModuleDestroy } from '@nestjs/common';
import { catchError, defer, first, map, of, repeat, Subscription } from 'rxjs';
import { observableOf, pause, withDeadline } from '@app/circuit';
import { assert, TriptychError } from '@app/contracts';
import type { Clock } from '@app/time';
import { CLOCK, LOG, type Log } from '../tokens.js';

const PAUSE_MS = 1_000;
const TIMEOUT_MS = 2_000;

interface Check {
  readonly run: () => unknown;
  state: 'pending' | 'passing' | 'failing';
}

/** Adds conditions to a gateway's readiness. Inject it in any module. */
@Injectable()
export class ReadinessChecks implements OnApplicationBootstrap, OnModuleDestroy {
  readonly #checks = new Map<string, Check>();
  #running: Subscription | undefined;

  constructor(
    @Inject(CLOCK) private readonly clock: Clock,
    @Inject(LOG) private readonly log: Log,
  ) {}

  /**
   * Keeps the gateway from being ready unless the latest run of `check` has passed. It runs again one second after each result.
   * @param name appears in the response of /health/ready, which is public
   * @param check may return a Promise or an Observable. It fails if it throws, yields `false`, or takes more than two seconds.
   * @throws InvariantViolation if the name is taken
   */
  register(name: string, check: () => unknown): void {
    assert(!this.#checks.has(name), `there is already a readiness check named ${name}`);
    const added: Check = { run: check, state: 'pending' };
    this.#checks.set(name, added);
    this.#running?.add(this.#follow(name, added));
  }

  /** Returns an error that names a check that has not passed, or null. */
  obstacle(): TriptychError | null {
    for (const [name, { state }] of this.#checks)
      if (state !== 'passing') return new TriptychError('SERVICE_UNREACHABLE', `the readiness check ${name} is ${state}`);
    return null;
  }

  onApplicationBootstrap(): void {
    this.#running = new Subscription();
    for (const [name, check] of this.#checks) this.#running.add(this.#follow(name, check));
  }

  onModuleDestroy(): void {
    this.#running?.unsubscribe();
  }

  #follow(name: string, check: Check): Subscription {
    const { clock, log } = this;
    return defer(() => observableOf(check.run()).pipe(first(null, true), withDeadline(clock, clock.monotonicMs() + TIMEOUT_MS)))
      .pipe(
        map((result) => ({ isPassing: result !== false, err: undefined })),
        catchError((err: unknown) => of({ isPassing: false, err })),
        repeat({ delay: () => pause(clock, PAUSE_MS) }),
      )
      .subscribe(({ isPassing, err }) => {
        if (!isPassing && check.state !== 'failing') log.warn({ check: name, err }, 'a readiness check failed');
        check.state = isPassing ? 'passing' : 'failing';
      });
  }
}
