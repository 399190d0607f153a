/**
 * Implements a service on several instances. When an instance fails, the call moves to the next one, provided that the request
 * was not sent or the method is idempotent. A stream moves only before its first value.
 */
import { catchError, defer, finalize, type Observable, tap } from 'rxjs';
import { type CallContext, TriptychError } from '@app/contracts';
import type { MethodDeclaration } from '../declaration/method-declaration.js';
import { methodsOf, type ServiceDeclaration } from '../declaration/service-declaration.js';
import type { ServiceCall } from '../service.js';
import { AddressChoice, type AttemptEnd } from './address-choice.js';
import type { Located } from './addresses.js';
import { isUnhandled } from './service-errors.js';
import type { TransportEnvironment } from './transport.js';

/** One process of a service. */
export interface Instance {
  /** @throws if the request cannot be encoded */
  call(method: string, request: unknown, context: CallContext): Observable<unknown>;
  /** Returns whether the call that has just failed with this error certainly did not reach the instance. */
  wasNotSent(error: TriptychError): boolean;
}

/** Limits the load that one call can cause if it fails on every instance. */
const SENT_MAX = 3;

export function withFailover<S>(
  declaration: ServiceDeclaration<S>,
  instances: readonly Located<Instance>[],
  { zone, clock }: Pick<TransportEnvironment, 'zone' | 'clock'>,
): S {
  const choice = new AddressChoice(instances, zone, clock);

  function callOf(name: string, { kind, idempotent, substitute }: MethodDeclaration): ServiceCall<unknown, unknown> {
    const unanswered = new UnansweredRequests();
    return (request, context) =>
      defer(() => {
        const tried = unanswered.instancesOf(request, context);
        const failed = new Set<Instance>();
        let sentCount = 0;
        let hasValue = false;
        /** The failure of an earlier attempt at a write that may have taken effect. A later failure must not hide it. */
        let doubt: TriptychError | undefined;
        /** The last failure of an instance that was reached. It is more informative than a later connection failure. */
        let reached: TriptychError | undefined;

        const attempt = (): Observable<unknown> => {
          const { address: instance, end } = choice.begin(failed, tried);
          tried.add(instance);
          let reply$: Observable<unknown>;
          try {
            reply$ = instance.call(name, request, context);
          } catch (error) {
            end('unknown');
            throw error;
          }
          return reply$.pipe(
            tap(() => {
              hasValue = true;
              end('responded');
              unanswered.forget(request);
            }),
            catchError((error: unknown) => {
              // A healthy instance may lack an optional method.
              const how = substitute !== undefined && isUnhandled(error) ? 'responded' : endOf(error);
              end(how);
              if (!(error instanceof TriptychError)) throw error;
              failed.add(instance);
              if (kind === 'write' && error.applied === 'unknown') doubt = error;
              const wasSent = !instance.wasNotSent(error);
              if (wasSent) reached = error;
              const mayRepeat = !wasSent || (idempotent === true && ++sentCount < SENT_MAX);
              const hasChance = failed.size < instances.length && clock.monotonicMs() < context.deadlineMs;
              if (how === 'failed' && mayRepeat && hasChance && !hasValue) return attempt();
              throw doubt ?? reached ?? error;
            }),
            // A stream may have nothing to emit, so its silence says nothing about the instance.
            finalize(() => end(kind === 'stream' ? 'unknown' : 'abandoned')),
          );
        };
        return attempt();
      });
  }

  return Object.fromEntries(methodsOf(declaration).map(([name, method]) => [name, callOf(name, method)])) as S;
}

function endOf(error: unknown): AttemptEnd {
  if (!(error instanceof TriptychError)) return 'unknown';
  const { code, about } = error;
  if (code === 'DEADLINE_EXCEEDED' || code === 'WIRE_DEADLINE') return 'abandoned';
  return about === 'node' ? 'failed' : 'responded';
}

/**
 * Remembers where each request was sent until it has a reply, so that a retry or a hedge goes to another instance. Retries and
 * hedges are recognized by their request object and trace id, which are those of the first attempt.
 */
class UnansweredRequests {
  readonly #sent = new WeakMap<object, { readonly traceId: string; readonly instances: Set<Instance> }>();

  instancesOf(request: unknown, { traceId }: CallContext): Set<Instance> {
    const earlier = this.#sent.get(request as object);
    if (earlier?.traceId === traceId) return earlier.instances;
    const instances = new Set<Instance>();
    if (typeof request === 'object' && request !== null) this.#sent.set(request, { traceId, instances });
    return instances;
  }

  forget(request: unknown): void {
    this.#sent.delete(request as object);
  }
}
