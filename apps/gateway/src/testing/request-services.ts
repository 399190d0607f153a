/** Builds an endpoint's services from the fakes in @app/films/testing, with the real circuits, collapsers and caches. */
import { machineFor } from '@app/circuit';
import { type AccessPolicy, type ConsistencyLevel, type Principal, zoneId } from '@app/contracts';
import { SessionToken } from '@app/list-store';
import { countingSessionMemory } from '@app/list-store/testing';
import type { FakeServices } from '@app/films/testing';
import { DEFAULT_SETTINGS } from '@app/settings';
import { type Clock, SeededRandom } from '@app/time';
import { allowEverything } from '@app/nest/access/policy';
import { RequestContext } from '@app/nest/request/request-context';
import { RequestScope } from '@app/nest/request/request-scope';
import { ProtectedServices } from '@app/nest/services/protected-services';
import type { Log } from '@app/nest/tokens';
import { type BoundServices, servicesFor } from '../endpoint-api/bound-services.js';
import { ServiceLayer } from '../services/service-layer.js';

const DEVICE: Principal = { kind: 'device', name: 'test' };
const ignore = (): void => {};

/** Creates a service layer. Requests that use the same layer share its circuits and cached results. */
export function serviceLayerOver(
  fakes: FakeServices<Clock>,
  accessPolicy: AccessPolicy = allowEverything,
  log: Partial<Log> = {},
): ServiceLayer {
  const { services, clock } = fakes;
  const protection = new ProtectedServices({
    name: 'test',
    zone: zoneId('zone-a'),
    accessPolicy,
    clock,
    random: new SeededRandom(1),
    settings: { current: DEFAULT_SETTINGS },
    log: { debug: ignore, info: ignore, warn: ignore, error: ignore, ...log },
    tracing: null,
    circuitMachine: machineFor(clock),
    // Fakes open no connections.
    wire: undefined as never,
  });
  const layer = new ServiceLayer(protection, { services });
  for (const declaration of fakes.declarations)
    if (!layer.registry.has(declaration)) layer.registry.register(declaration, fakes.implementation(declaration) as object);
  return layer;
}

/** The timeout, caller, session, consistency level and experiments of a request in a test. */
export interface TestCall {
  /** The request's timeout. Default: 300 ms. */
  readonly timeoutMs?: number;
  /** Default: the device `test`. */
  readonly principal?: Principal;
  readonly session?: SessionToken;
  readonly level?: ConsistencyLevel;
  readonly fallback?: ConsistencyLevel;
  /** The fraction of users enrolled in each experiment, from 0 to 1. By default, there are no experiments. */
  readonly experiments?: Readonly<Record<string, number>>;
}

/** Returns the context of a request that starts now. */
export function requestContext(
  clock: Clock,
  {
    timeoutMs = 300,
    session = SessionToken.begin(countingSessionMemory),
    experiments = {},
    principal = DEVICE,
    ...levels
  }: TestCall,
): RequestContext {
  const nowMs = clock.monotonicMs();
  const scope = new RequestScope({ session, levels, settings: { ...DEFAULT_SETTINGS, experiments } });
  return new RequestContext({ deadlineMs: nowMs + timeoutMs, traceId: 'test', priority: 'read', principal }, scope, nowMs);
}

/** Returns the services for a request that starts now. */
export function requestServices(fakes: FakeServices<Clock>, layer = serviceLayerOver(fakes), call: TestCall = {}): BoundServices {
  return servicesFor(layer, requestContext(fakes.clock, call));
}
