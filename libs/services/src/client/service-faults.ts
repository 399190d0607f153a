/**
 * Injects delays and failures into services for a drill. A fault wraps the implementation inside the circuit, so timeouts, retries,
 * breakers and fallbacks act as they would in a real failure.
 *
 * Requests that a fault selects by trace id use separate circuits, bulkheads, batches and a separate retry budget. This applies to
 * every service, because a service that calls the failing one would otherwise open its own circuit for all users. While no fault
 * is active, calls bypass this code.
 */
import { concatMap, defer, type Observable, throwError } from 'rxjs';
import { ExtraLoadBudget, observableOf, pause, tenPercentMore, withDeadline } from '@app/circuit';
import { type CallContext, TriptychError } from '@app/contracts';
import type { ServicePolicy } from '../declaration/service-policy.js';
import { serviceError } from '../transports/service-errors.js';
import type { ClientEnvironment } from './client-environment.js';
import type { ClientMethod, ProtectedService } from './client-method.js';
import { ServiceProtection } from './service-protection.js';

export interface ServiceFault {
  readonly service: string;
  /** The probability that an attempt is affected, in (0, 1]. */
  readonly share: number;
  /** How long an affected attempt waits before it reaches the service, or before it fails. */
  readonly delayMs?: number | undefined;
  /** Whether an affected attempt fails with SERVICE_UNREACHABLE, without reaching the service. */
  readonly fail: boolean;
  readonly requests: 'all' | { readonly tracePrefix: string };
}

export interface FaultableService extends ProtectedService {
  readonly policy: ServicePolicy;
  readonly methods: readonly (readonly [string, ClientMethod])[];
}

interface ActiveFault extends ServiceFault {
  callsHit: number;
}

const selects = ({ requests }: ServiceFault, traceId: string): boolean =>
  requests !== 'all' && traceId.startsWith(requests.tracePrefix);

export class ServiceFaults {
  #active: readonly ActiveFault[] = [];
  /** Kept after a fault has ended, because calls may still be using them. */
  readonly #isolated = new Map<string, ServiceProtection>();
  readonly #budget = new ExtraLoadBudget(tenPercentMore);

  constructor(
    private readonly services: ReadonlyMap<string, FaultableService>,
    private readonly environment: ClientEnvironment,
  ) {}

  /**
   * Activates a fault until `lift` is called.
   * @throws REQUEST_INVALID if the fault names an unknown service
   */
  add(fault: ServiceFault): { readonly lift: () => void; readonly callsHit: () => number } {
    if (!this.services.has(fault.service)) {
      const known = [...this.services.keys()].join(', ');
      throw new TriptychError('REQUEST_INVALID', `unknown service ${JSON.stringify(fault.service)}: expected one of ${known}`);
    }
    const active = { ...fault, callsHit: 0 };
    this.#change([...this.#active, active]);
    return { lift: () => this.#change(this.#active.filter((other) => other !== active)), callsHit: () => active.callsHit };
  }

  stop(): void {
    for (const protection of this.#isolated.values()) protection.stop();
  }

  #change(active: readonly ActiveFault[]): void {
    this.#active = active;
    for (const service of this.services.values()) {
      if (active.length > 0) this.#divert(service);
      else for (const [, method] of service.methods) method.divert = undefined;
    }
  }

  #divert(service: FaultableService): void {
    const active = this.#active;
    const faults = active.filter((fault) => fault.service === service.name);
    const implementation = faults.length === 0 ? service.implementation : this.#faulty(service);
    const hitsAll = faults.some(({ requests }) => requests === 'all');
    for (const [, method] of service.methods) {
      const isolated = method.copyFor({ ...service, implementation, protection: this.#isolatedProtectionOf(service) });
      const shared = hitsAll ? method.copyFor({ ...service, implementation }) : undefined;
      method.divert = (traceId = '') => (active.some((fault) => selects(fault, traceId)) ? isolated : shared);
    }
  }

  #isolatedProtectionOf({ name, policy }: FaultableService): ServiceProtection {
    if (!this.#isolated.has(name)) this.#isolated.set(name, new ServiceProtection(name, policy, this.#budget, this.environment));
    return this.#isolated.get(name)!;
  }

  #faulty({ name, implementation, methods }: FaultableService): ProtectedService['implementation'] {
    const { clock, random } = this.environment;
    const attempt = (key: string, request: unknown, context: CallContext): Observable<unknown> => {
      // A caller may subscribe to a call again long after its fault has ended.
      const faults = this.#active.filter(({ service }) => service === name);
      const hits = faults.filter(
        (fault) => (fault.requests === 'all' || selects(fault, context.traceId)) && random.fraction() < fault.share,
      );
      for (const fault of hits) fault.callsHit++;
      const reply$ = hits.some(({ fail }) => fail)
        ? throwError(() => serviceError('SERVICE_UNREACHABLE', name, 'has an injected fault'))
        : defer(() => observableOf(implementation[key]!(request, context)));
      const delayMs = hits.reduce((sum, fault) => sum + (fault.delayMs ?? 0), 0);
      if (delayMs === 0) return reply$;
      return pause(clock, delayMs).pipe(
        withDeadline(clock, context.deadlineMs),
        concatMap(() => reply$),
      );
    };
    // An optional method that the implementation lacks must stay missing, so that the client uses its substitute.
    const keys = methods.map(([key]) => key).filter((key) => implementation[key] !== undefined);
    return Object.fromEntries(
      keys.map((key) => [key, (request: unknown, context: CallContext) => defer(() => attempt(key, request, context))]),
    );
  }
}
