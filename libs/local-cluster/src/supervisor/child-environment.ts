/**
 * The configuration of a child, all in environment variables, so that any other supervisor can run the same program. Every child must
 * do four things (testing/stub-child.mjs is the shortest example):
 *
 * 1. Listen on the given ports of TRIPTYCH_HOST, or fail at once.
 * 2. Report it: `process.send?.({ type: 'listening', ports: { http, wire, admin } })`.
 * 3. Drain and exit with code 0 on SIGTERM.
 * 4. Exit when its IPC channel disconnects, because its supervisor is dead (`process.on('disconnect', ...)`).
 */
import { type ClusterPlan, type PlannedProcess, ringMembersOf } from '@app/cluster-admin';

export interface ClusterIdentity {
  readonly clusterId: string;
  readonly secretFile: string;
  readonly adminTokenFile: string;
}

/** Settings of the supervisor itself, not passed on to its children. */
const SUPERVISOR_SETTINGS = [
  'TRIPTYCH_ZONES',
  'TRIPTYCH_NODES_PER_ZONE',
  'TRIPTYCH_PORT',
  'TRIPTYCH_DATA',
  'TRIPTYCH_FRESH',
  'TRIPTYCH_SURVIVE',
  'TRIPTYCH_CONSOLE',
  'TRIPTYCH_TLS',
  'TRIPTYCH_AUTH',
  'TRIPTYCH_ENGINE',
  'TRIPTYCH_CONTACT_POINTS',
  'TRIPTYCH_MIGRATE_TO',
];

export function environmentOf(
  child: PlannedProcess,
  plan: ClusterPlan,
  identity: ClusterIdentity,
  inherited: NodeJS.ProcessEnv,
): NodeJS.ProcessEnv {
  const environment: NodeJS.ProcessEnv = { ...inherited };
  for (const name of SUPERVISOR_SETTINGS) delete environment[name];
  Object.assign(environment, {
    TRIPTYCH_NODE_ID: child.name,
    TRIPTYCH_REGION: child.region,
    TRIPTYCH_HOST: child.host,
    TRIPTYCH_CLUSTER_ID: identity.clusterId,
    TRIPTYCH_PORT_METRICS: String(child.metricsPort),
  });
  if (child.role === 'round-robin') {
    return { ...environment, TRIPTYCH_PORT_HTTP: String(child.port), TRIPTYCH_GATEWAYS: addressesOf(plan, 'gateway') };
  }
  return {
    ...environment,
    TRIPTYCH_ZONE: child.zone ?? undefined,
    [child.role === 'store' ? 'TRIPTYCH_PORT_WIRE' : 'TRIPTYCH_PORT_HTTP']: String(child.port),
    TRIPTYCH_PORT_ADMIN: String(child.adminPort),
    TRIPTYCH_SECRET_FILE: identity.secretFile,
    TRIPTYCH_ADMIN_TOKEN_FILE: identity.adminTokenFile,
    TRIPTYCH_MEMBERS: JSON.stringify(ringMembersOf(plan)),
    TRIPTYCH_SEEDS: addressesOf(plan, 'store'),
    TRIPTYCH_REPLICATION_FACTOR: String(plan.replicationFactor),
    ...(child.dataDirectory === null ? {} : { TRIPTYCH_DATA_DIR: child.dataDirectory, TRIPTYCH_SURVIVE: plan.survive }),
  };
}

function addressesOf({ processes }: ClusterPlan, role: PlannedProcess['role']): string {
  return processes
    .filter((candidate) => candidate.role === role)
    .map(({ host, port }) => `${host}:${port}`)
    .join(',');
}
