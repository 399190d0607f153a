/** Builds the monitor of a gateway, which derives readiness, problems and log events from the running components. */
import { accessRecordIn, type ClusterAgent } from '@app/cluster-agent';
import { THE_CLUSTER, whoRequiresTokens } from '@app/host';
import type { SealSecret } from '@app/list-store';
import { ProcessMonitor, type ProcessProblem } from '@app/metrics';
import type { Clock, Random } from '@app/time';
import { certificateProblem, slowdownFor } from '@app/wire';
import { type AccessControl, isOpen } from '../access/access-control.js';
import type { RequestCounters } from '../admin/request-counters.js';
import type { Admission } from '../http/admission.js';
import { limitProblemsOf } from '../lists/list-limits.js';
import type { ProtectedServices } from '../services/protected-services.js';
import type { ClusterConnection } from '../store/cluster-connection.js';
import { gatewayObservations, serviceProblems } from './gateway-observations.js';
import { readGatewayRecords } from './gateway-records.js';
import { confirmWithAgent, confirmWithStore, type OpenGateway } from './open-gateway.js';
import { SecretCheck } from './secret-check.js';

export interface MonitoredGateway extends OpenGateway {
  readonly connection: Pick<ClusterConnection, 'engine' | 'wire' | 'connections' | 'tlsState' | 'writeObstacle'>;
  readonly secrets: readonly SealSecret[];
  readonly agent: ClusterAgent | null;
  readonly region: string;
  readonly access: AccessControl;
  readonly isOpenByChoice: boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly services: Pick<ProtectedServices, 'statistics'>;
  readonly admission: Pick<Admission, 'state'>;
  readonly counters: Pick<RequestCounters, 'routes'>;
  readonly notReadyReason: () => string | null;
}

/** Creates the monitor and starts the secret check (secret-check.ts), which runs until the monitor is stopped. */
export function gatewayMonitor(gateway: MonitoredGateway): ProcessMonitor {
  const { connection, secrets, clock, random, log, services, admission, counters, notReadyReason } = gateway;
  const { engine: lists, connections } = connection;
  const { identity } = connection.wire;
  const store = () => lists.sides[lists.migration?.plan.serving ?? 'old']!.store;
  const keyIds = (): string[] => secrets.map(({ id }) => id);
  const { agent, access } = gateway;
  const isOpenByDefault = isOpen(access) && !gateway.isOpenByChoice;
  const secretCheck = new SecretCheck({
    ...{ gateway: identity.name, keyIds, store, clock, random },
    requiresTokens: access.authenticator !== undefined,
    regionAccess: () =>
      agent?.hasSynced
        ? {
            region: gateway.region,
            requiredBy: whoRequiresTokens(agent),
            isOff: accessRecordIn(agent.state).TRIPTYCH_AUTH === 'off',
          }
        : null,
    ...(agent === null && isOpenByDefault && { onFirstRead: confirmWithStore(gateway, identity.name) }),
  });
  const stopping = new AbortController();
  if (isOpenByDefault && agent?.replica === null && !agent.hasRunOpen())
    void confirmWithAgent(gateway, agent, readGatewayRecords(store, clock), stopping.signal);
  const followsRecord = isOpen(access) && agent !== null && accessRecordIn(agent.state).TRIPTYCH_AUTH === 'off';
  const accessProblems = (): ProcessProblem[] => {
    const others = agent !== null && (isOpenByDefault || followsRecord) && whoRequiresTokens(agent);
    const remedy = `restart it${others === THE_CLUSTER ? '' : ' once `triptych auth` has recorded the identity provider'}`;
    return others
      ? [{ kind: 'access', detail: `it serves every caller, although tokens are required by ${others}: ${remedy}` }]
      : [];
  };
  // An application's replicas have secrets of their own.
  const checking = gateway.agent?.replica ? null : secretCheck.run().subscribe();
  const problems = (): ProcessProblem[] => {
    const detail = certificateProblem(connection.tlsState(), identity, clock.wallMs());
    const obstacle = connection.writeObstacle();
    return [
      ...(detail === null ? [] : [{ kind: 'certificate', detail }]),
      ...(obstacle === null ? [] : [{ kind: 'migration', detail: `its writes fail, because ${obstacle.message}` }]),
      ...serviceProblems(services.statistics().circuits),
      ...secretCheck.problems(),
      ...accessProblems(),
      ...limitProblemsOf(connection),
      ...(gateway.access.problems?.() ?? []),
      ...(gateway.agent?.problems() ?? []),
    ];
  };
  const observations = () =>
    gatewayObservations({
      store: lists.state(),
      connections: connections.connections,
      serviceCircuits: services.statistics().circuits,
      admission: admission.state(),
      routes: counters.routes,
    });
  const onStop = (): void => {
    checking?.unsubscribe();
    stopping.abort();
  };
  const slowdown = (): number => slowdownFor(connections.connections.size);
  return new ProcessMonitor({ notReadyReason, problems, observations, connections, slowdown, onStop }, log, clock);
}
