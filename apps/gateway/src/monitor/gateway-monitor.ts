/** Builds the monitor of a gateway, which derives readiness, problems and log events from the running components. */
import type { ConnectionLog } from '@app/logging';
import { ProcessMonitor, type ProcessProblem } from '@app/metrics';
import type { ConfiguredEngine } from '@app/engines';
import { certificateProblem, type WireIdentity } from '@app/wire';
import type { RequestCounters } from '../admin/request-counters.js';
import type { GatewayPorts } from '../gateway-ports.js';
import type { Admission } from '../http/admission.js';
import type { ServiceLayer } from '../services/service-layer.js';
import { gatewayObservations } from './gateway-observations.js';
import { SecretCheck } from './secret-check.js';

export interface MonitoredGateway {
  readonly ports: Pick<GatewayPorts, 'secrets' | 'tlsState' | 'clock' | 'random' | 'log'>;
  readonly identity: WireIdentity;
  readonly lists: Pick<ConfiguredEngine, 'sides' | 'state' | 'migration'>;
  readonly services: Pick<ServiceLayer, 'statistics'>;
  readonly admission: Pick<Admission, 'state'>;
  readonly counters: Pick<RequestCounters, 'routes'>;
  readonly connections: ConnectionLog;
  readonly notReadyReason: () => string | null;
}

/** Creates the monitor and starts the secret check (secret-check.ts), which runs until the monitor is stopped. */
export function gatewayMonitor(gateway: MonitoredGateway): ProcessMonitor {
  const { identity, lists, services, admission, counters, connections, notReadyReason } = gateway;
  const { secrets, tlsState, clock, random, log } = gateway.ports;
  const store = () => lists.sides[lists.migration?.plan.serving ?? 'old']!.store;
  const secretCheck = new SecretCheck({ gateway: identity.name, keyIds: secrets.map(({ id }) => id), store, clock, random });
  const checking = secretCheck.run().subscribe();
  const problems = (): ProcessProblem[] => {
    const detail = certificateProblem(tlsState?.() ?? null, identity, clock.wallMs());
    return [...(detail === null ? [] : [{ kind: 'certificate', detail }]), ...secretCheck.problems()];
  };
  const observations = () =>
    gatewayObservations({
      store: lists.state(),
      connections: connections.connections,
      serviceCircuits: services.statistics().circuits,
      admission: admission.state(),
      routes: counters.routes,
    });
  const onStop = (): void => checking.unsubscribe();
  return new ProcessMonitor({ notReadyReason, problems, observations, connections, onStop }, log, clock);
}
