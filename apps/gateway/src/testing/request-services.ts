/** Builds an endpoint's services from the fakes in @app/services/testing, with the real circuits, collapsers and caches. */
import type { ErrorLog } from '@app/http';
import { CircuitRegistry, ownCircuit } from '@app/circuit';
import { type AccessPolicy, type ConsistencyLevel, zoneId } from '@app/contracts';
import { SessionToken } from '@app/list-store';
import { countingSessionMemory } from '@app/list-store/testing';
import type { FakeServices } from '@app/services/testing';
import { DEFAULT_SETTINGS } from '@app/settings';
import { type Clock, SeededRandom } from '@app/time';
import { allowEverything } from '../access/policy.js';
import { type BoundServices, servicesFor } from '../services/bound-services.js';
import { CIRCUIT_POLICIES } from '../services/dependencies.js';
import { ServiceLayer } from '../services/service-layer.js';

/** Creates a service layer. Requests that use the same layer share its circuits and cached results. */
export function serviceLayerOver(
  fakes: FakeServices<Clock>,
  accessPolicy: AccessPolicy = allowEverything,
  log: ErrorLog = { error: () => {} },
): ServiceLayer {
  const { services, clock } = fakes;
  const circuits = new CircuitRegistry(CIRCUIT_POLICIES, (name, policy) => ownCircuit(name, policy, clock));
  return new ServiceLayer({ services, zone: zoneId('zone-a'), accessPolicy, clock, random: new SeededRandom(1), log }, circuits);
}

export interface TestCall {
  /** The request's timeout. Default: 300 ms. */
  readonly timeoutMs?: number;
  readonly session?: SessionToken;
  readonly level?: ConsistencyLevel;
  readonly fallback?: ConsistencyLevel;
  /** The fraction of users enrolled in each experiment, from 0 to 1. By default, there are no experiments. */
  readonly experiments?: Readonly<Record<string, number>>;
}

/** Returns the services for a request that starts now. */
export function requestServices(
  fakes: FakeServices<Clock>,
  layer = serviceLayerOver(fakes),
  { timeoutMs = 300, session = SessionToken.begin(countingSessionMemory), experiments = {}, ...levels }: TestCall = {},
): BoundServices {
  return servicesFor(layer, {
    context: fakes.context(timeoutMs),
    session,
    levels,
    settings: { ...DEFAULT_SETTINGS, experiments },
  });
}
