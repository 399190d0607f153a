/** The services that an endpoint gets, over the fakes of @app/services/testing, with the gateway's own circuits, collapsers and caches. */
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

/** The service layer of one process. Requests made over the same one share circuits and last answers. */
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
  /** Time limit of the request, ms; default 300. */
  readonly timeoutMs?: number;
  readonly session?: SessionToken;
  readonly level?: ConsistencyLevel;
  readonly fallback?: ConsistencyLevel;
  /** The share of the users who take part in each experiment, 0 to 1. Default: there are none. */
  readonly experiments?: Readonly<Record<string, number>>;
}

/** Services of a request that starts now. */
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
