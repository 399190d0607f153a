/**
 * Turns declarations and implementations into protected clients. All services share one budget for retries and hedges. Services
 * are identified by name, because an endpoint file has its own copy of each declaration.
 */
import type { Observable } from 'rxjs';
import {
  type BulkheadStatistics,
  type CircuitStatistics,
  type CollapseStatistics,
  ExtraLoadBudget,
  type ExtraLoadStatistics,
  tenPercentMore,
} from '@app/circuit';
import { assert, type CallContext } from '@app/contracts';
import { type Client, methodsOf, type ServiceDeclaration } from '../declaration/service-declaration.js';
import { isTransport } from '../transports/transport.js';
import type { ClientEnvironment } from './client-environment.js';
import { ClientMethod, type ProtectedService } from './client-method.js';
import { type FaultableService, ServiceFaults } from './service-faults.js';
import { type PolicyInForce, ServiceProtection } from './service-protection.js';

export interface ServiceStatistics {
  readonly service: string;
  /** The name of the transport, or `local` for an implementation in this process. */
  readonly transport: string;
  readonly policy: PolicyInForce;
  readonly bulkhead: BulkheadStatistics;
  /** Cumulative number of replies that came from a declared fallback. */
  readonly fallbacks: number;
  /** For a list, the cumulative number of values read that did not fit its schema. Absent while there were none. */
  readonly unreadableValues?: number;
  /** The counts of each batched method. */
  readonly batches: Readonly<Record<string, CollapseStatistics>>;
}

export interface RegistryStatistics {
  /** One circuit for each service, in the same order as `services`, followed by the `NAME.direct` circuits that are in use. */
  readonly circuits: readonly CircuitStatistics[];
  readonly extraLoad: ExtraLoadStatistics;
  readonly services: readonly ServiceStatistics[];
}

interface Registered extends FaultableService {
  readonly client: object;
}

export class ServiceRegistry {
  readonly faults: ServiceFaults;
  readonly #services = new Map<string, Registered>();
  readonly #unreadable = new Map<string, number>();
  readonly #budget = new ExtraLoadBudget(tenPercentMore);
  readonly #connections: { close(): void | Promise<void> }[] = [];

  constructor(private readonly environment: ClientEnvironment) {
    this.faults = new ServiceFaults(this.#services, environment);
  }

  /**
   * Adds a service, and returns its protected client.
   * @param source an object that has the service's methods, or a `Transport`
   * @throws InvariantViolation if the name is taken, a method is missing, or the policy is invalid
   */
  register<D extends ServiceDeclaration<unknown>>(declaration: D, source: object): Client<D> {
    const { name, policy = {}, needsScope } = declaration;
    assert(!this.#services.has(name), `two services are named ${JSON.stringify(name)}; register each once, under its own name`);
    assert(typeof source === 'object' && source !== null, `the service ${name} has no implementation`);
    const implementation = this.#connect(declaration, source) as ProtectedService['implementation'];
    const protection = new ServiceProtection(name, policy, this.#budget, this.environment);
    const transport = isTransport(source) ? source.transport : 'local';
    const accessCheck = this.environment.accessCheckOf?.(declaration);
    const service = { name, source, implementation, protection, transport, accessCheck, needsScope };
    const methods = methodsOf(declaration).map(([key, method]) => {
      const isImplemented = typeof implementation[key] === 'function' || method.substitute !== undefined;
      assert(isImplemented, `the implementation of the service ${name} lacks the method ${key}`);
      return [key, new ClientMethod(service, key, method, this.environment)] as const;
    });
    const client = Object.fromEntries(
      methods.map(([key, method]) => [key, (request: unknown, context: CallContext) => method.call(request, context)]),
    );
    this.#services.set(name, { ...service, policy, methods, client });
    return client as Client<D>;
  }

  has({ name }: ServiceDeclaration<unknown>): boolean {
    return this.#services.has(name);
  }

  /** @throws InvariantViolation if the service is not registered */
  client<D extends ServiceDeclaration<unknown>>({ name }: D): Client<D> {
    return this.#registered(name).client as Client<D>;
  }

  /**
   * Returns the implementation without protection or access checks.
   * @throws InvariantViolation if the service is not registered
   */
  unprotected<S>({ name }: ServiceDeclaration<S>): S {
    return this.#registered(name).implementation as S;
  }

  /**
   * @internal Returns a read that the request has already started, so that another service can use its reply. Subscribe at once.
   * Returns undefined if there is no such read, or if an injected fault or the slowest zone could delay it.
   */
  sharedRead<Reply>(service: string, method: string, request: unknown, context: CallContext): Observable<Reply> | undefined {
    const [, found] = this.#registered(service).methods.find(([name]) => name === method)!;
    return found.sharedRead(request, context) as Observable<Reply> | undefined;
  }

  /** @internal Counts a value of a list that did not fit its schema, and returns the new count. */
  countUnreadable(list: string): number {
    return this.#unreadable.set(list, (this.#unreadable.get(list) ?? 0) + 1).get(list)!;
  }

  statistics(): RegistryStatistics {
    const all = [...this.#services.values()].map(({ name, transport, protection, methods }) => {
      const { circuit, bulkhead } = protection.statistics();
      const fallbacks = methods.reduce((sum, [, method]) => sum + method.fallbacks.count, 0);
      const batches = methods.flatMap(([key, method]) => {
        const counts = method.batchStatistics();
        return counts === undefined ? [] : [[key, counts] as const];
      });
      const { policy } = protection;
      return {
        circuit,
        service: {
          service: name,
          transport,
          policy,
          bulkhead,
          fallbacks,
          unreadableValues: this.#unreadable.get(name),
          batches: Object.fromEntries(batches),
        },
      };
    });
    return {
      circuits: [
        ...all.map(({ circuit }) => circuit),
        ...[...this.#services.values()].flatMap(({ protection }) => protection.directStatistics() ?? []),
      ],
      extraLoad: this.#budget.statistics(),
      services: all.map(({ service }) => service),
    };
  }

  /** Stops the circuits and closes the transports. The result has a promise for each transport that needs time to close. */
  close(): Promise<void>[] {
    for (const { protection } of this.#services.values()) protection.stop();
    this.faults.stop();
    return this.#connections.splice(0).flatMap((connection) => connection.close() ?? []);
  }

  #connect(declaration: ServiceDeclaration<unknown>, source: object): unknown {
    if (!isTransport(source)) return source;
    const connection = source.connect(declaration, this.environment);
    this.#connections.push(connection);
    return connection.service;
  }

  #registered(name: string): Registered {
    const service = this.#services.get(name);
    assert(
      service !== undefined,
      `the service ${name} is not registered; use ServicesModule.forFeature, or provideService in an endpoint file`,
    );
    return service;
  }
}
