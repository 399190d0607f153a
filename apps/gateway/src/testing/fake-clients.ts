/** Extends the fakes of @app/films/testing with the real protected clients, so that a test needs no Nest container. */
import type { CircuitState } from '@app/circuit';
import type { ServiceDeclaration } from '@app/services';
import { FakeServices as UnprotectedFakes, marbles as serviceMarbles, type ServiceMarbles as Helpers } from '@app/films/testing';
import type { Clock, SimClock } from '@app/time';
import type { RequestContext } from '@app/nest/request/request-context';
import { requestContext, serviceLayerOver, type TestCall } from './request-services.js';

/** In-memory services and a store for tests, with clients that have the real circuits, batching and fallbacks. */
export class FakeServices<C extends Clock = SimClock> extends UnprotectedFakes<C> {
  readonly #registry = serviceLayerOver(this).registry;

  /**
   * Returns the client that Nest would inject, with its circuit, batching and fallbacks. All clients of a service share its
   * circuit.
   * @param service a class that extends `clientOf(declaration)`, for a built-in or hosted service
   */
  client<Instance>(service: { readonly declaration: ServiceDeclaration<unknown> } & (new (client: never) => Instance)): Instance {
    const { declaration } = service;
    if (!this.#registry.has(declaration)) this.#registry.register(declaration, this.implementation(declaration) as object);
    return new service(this.#registry.client(declaration) as never);
  }

  /** Returns the context of a request that starts now. */
  override context(timeoutMs = 300, call: Omit<TestCall, 'timeoutMs'> = {}): RequestContext {
    return requestContext(this.clock, { ...call, timeoutMs });
  }

  /** Returns the state of the circuit that the clients of a service use, or undefined if the service has no client yet. */
  circuitState(service: string): CircuitState | undefined {
    return this.#registry.statistics().circuits.find(({ circuit }) => circuit === service)?.state;
  }
}

/** What `marbles` passes to a test: the marble helpers of RxJS, and fakes that run on the same virtual clock. */
export interface ServiceMarbles extends Helpers {
  readonly fakes: FakeServices<Clock>;
}

/** Runs a marble test in which the diagrams and the fakes share one clock. Each character is one millisecond. */
export function marbles(draw: (helpers: ServiceMarbles) => void): void {
  serviceMarbles((helpers) => draw({ ...helpers, fakes: new FakeServices(helpers.clock) }));
}
