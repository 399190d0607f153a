/** Serves a read from the cache, if its declaration has the `cache` option and the process has cache nodes. */
import { hash } from 'node:crypto';
import { defer, map, type Observable } from 'rxjs';
import { z } from 'zod';
import { outsideCallers } from '@app/time';
import { runningIn } from '@app/caller-context';
import { type CacheApp, structuredCodec, type ZonedCache } from '@app/cache';
import { withDeadline } from '@app/circuit';
import { assert, type CallContext } from '@app/contracts';
import type { MethodDeclaration } from '../declaration/method-declaration.js';
import { unscoped } from './call-contexts.js';
import type { ScopedContext } from './call-scope.js';
import { keyOf, type Step } from './call-steps.js';
import type { ClientEnvironment } from './client-environment.js';

export class CachedMethod {
  readonly #app: CacheApp<unknown>;
  readonly #shape: string | null;

  /** @throws InvariantViolation if the options are invalid */
  constructor(
    name: string,
    private readonly method: MethodDeclaration,
    private readonly cache: ZonedCache,
    private readonly environment: ClientEnvironment,
  ) {
    const { ttlMs, staleMs } = method.cache!;
    assert(method.kind === 'read', `${name} cannot be cached, because it is not a read`);
    assert(method.row === undefined, `${name} cannot be cached, because its row option ties it to the caller's session`);
    this.#app = cache.app({ name, ttlMs, staleMs, codec: structuredCodec });
    this.#shape = shapeOf(method.reply);
  }

  get isActive(): boolean {
    return this.cache.hasNodes;
  }

  /** @param timeoutMs returns the timeout of a call to the service */
  step(timeoutMs: () => number, next: Step): Step {
    return (request, context) => (this.isActive ? this.#fetch(request, context, timeoutMs(), next) : next(request, context));
  }

  #fetch(request: unknown, context: ScopedContext, timeoutMs: number, next: Step): Observable<unknown> {
    const { clock } = this.environment;
    const reply$ = defer(() => next(request, this.#sharedContext(context, clock.monotonicMs() + timeoutMs)));
    // A public reply is served to every caller, so it must not depend on the async context of one.
    const load = (): Observable<unknown> => (this.method.public ? runningIn(outsideCallers, reply$) : reply$);
    // If a node is slow, or the ticket holder has crashed, half of the time remains for calling the service directly.
    const waitMs = Math.min(timeoutMs, (context.deadlineMs - clock.monotonicMs()) / 2);
    return this.#app.fetch(this.#keyOf(request, context), load, { timeoutMs, waitMs, when: this.method.cache!.when }).pipe(
      map(({ value, ...status }) => {
        context.scope?.recordCacheStatus?.(status);
        return value;
      }),
      withDeadline(clock, context.deadlineMs),
    );
  }

  /** Experiment assignment depends on the user and the experiments' shares, so a private key includes both. */
  #keyOf(request: unknown, { principal: { kind, name, profiles } }: CallContext): string {
    const { experiments } = this.environment.settings.current;
    return keyOf([
      this.method.cache!.version,
      this.#shape,
      this.method.public ? null : [kind, name, profiles, experiments],
      request,
    ]);
  }

  /** Other callers share the call, so it omits the first caller's deadline and session and, for a public read, its principal. */
  #sharedContext(context: CallContext, deadlineMs: number): CallContext {
    const principal = this.method.public ? ({ kind: 'service', name: this.environment.name } as const) : context.principal;
    return { ...unscoped(context, 'read'), deadlineMs, principal };
  }
}

/** Cached replies are not validated again, so a process with another reply schema must not read them. */
function shapeOf(reply: z.ZodType | undefined): string | null {
  const describe = (io: 'input' | 'output'): object =>
    z.toJSONSchema(reply!, { io, unrepresentable: 'any', metadata: z.registry() });
  // A default can be computed, such as the current time, and would differ between processes.
  const withoutDefaults = (key: string, value: unknown): unknown => (key === 'default' ? null : value);
  try {
    return hash('sha256', JSON.stringify([describe('input'), describe('output')], withoutDefaults), 'base64url');
  } catch {
    // There is no schema, or it is not from Zod 4.
    return null;
  }
}
