/**
 * A process is configured entirely through environment variables, so that other supervisors can run the same programs. Every
 * process except memcached must do the following; testing/stub-child.mjs is a minimal example.
 *
 *     1. Listen on the given ports of TRIPTYCH_HOST, or exit immediately.
 *     2. Report that it listens: `process.send?.({ type: 'listening', ports: { http, wire, admin } })`.
 *     3. Drain and exit with code 0 on SIGTERM.
 *     4. Exit when its IPC channel disconnects, which means that the supervisor has died.
 */
import path from 'node:path';
import { type ClusterPlan, ringMembersOf } from './cluster-plan.js';
import { cacheVariablesOf } from './local-cache.js';
import type { PlannedProcess } from '@app/cluster-admin';
import { START_FLAGS, textOfAddresses } from '@app/environment';

export interface ClusterIdentity {
  readonly clusterId: string;
  readonly storeId?: string | undefined;
  readonly secretFile: string;
  readonly adminTokenFile: string;
}

/**
 * The variables that configure `triptych start`. Child processes must not inherit them, because some of these variables have a
 * different meaning in a child.
 */
const START_VARIABLES = Object.values(START_FLAGS).flatMap(({ variable }) => (variable === 'TRIPTYCH_FAULTS' ? [] : variable));

export function environmentOf(
  child: PlannedProcess,
  plan: ClusterPlan,
  identity: ClusterIdentity,
  inherited: NodeJS.ProcessEnv,
): NodeJS.ProcessEnv {
  const environment: NodeJS.ProcessEnv = { ...inherited };
  for (const name of START_VARIABLES) delete environment[name];
  Object.assign(environment, {
    TRIPTYCH_NODE_ID: child.name,
    TRIPTYCH_REGION: child.region,
    TRIPTYCH_HOST: child.host,
    TRIPTYCH_CLUSTER_ID: identity.clusterId,
    TRIPTYCH_PORT_METRICS: child.metricsPort?.toString(),
  });
  // memcached reads none of these variables, but they identify it if it is left behind.
  if (child.role === 'cache') return environment;
  if (child.role === 'round-robin') {
    return { ...environment, TRIPTYCH_PORT_HTTP: String(child.port), TRIPTYCH_GATEWAYS: addressesOf(plan, 'gateway') };
  }
  return {
    ...environment,
    TRIPTYCH_ZONE: child.zone ?? undefined,
    [child.role === 'store' ? 'TRIPTYCH_PORT_WIRE' : 'TRIPTYCH_PORT_HTTP']: String(child.port),
    TRIPTYCH_PORT_ADMIN: String(child.adminPort),
    TRIPTYCH_STORE_ID: identity.storeId,
    TRIPTYCH_SECRET_FILE: identity.secretFile,
    TRIPTYCH_ADMIN_TOKEN_FILE: identity.adminTokenFile,
    TRIPTYCH_MEMBERS: JSON.stringify(ringMembersOf(plan)),
    TRIPTYCH_SEEDS: addressesOf(plan, 'store'),
    TRIPTYCH_REPLICATION_FACTOR: String(plan.replicationFactor),
    ...agentVariablesOf(child, plan, identity),
    ...(child.role === 'gateway' && cacheVariablesOf(plan)),
    ...(child.dataDirectory === null ? {} : { TRIPTYCH_DATA_DIR: child.dataDirectory, TRIPTYCH_SURVIVE: plan.survive }),
  };
}

/** Only store nodes keep the cluster state, so a cluster on Cassandra has no agents. */
function agentVariablesOf({ name }: PlannedProcess, { processes }: ClusterPlan, identity: ClusterIdentity): NodeJS.ProcessEnv {
  const seeds = processes.filter(({ role }) => role === 'store').map(({ host, adminPort }) => ({ host, port: adminPort! }));
  return {
    TRIPTYCH_CLUSTER_DIR: seeds.length === 0 ? undefined : path.join(path.dirname(identity.adminTokenFile), name, 'cluster'),
    TRIPTYCH_ADMIN_SEEDS: textOfAddresses(seeds) || undefined,
    TRIPTYCH_ADVERTISE: undefined,
  };
}

const addressesOf = ({ processes }: ClusterPlan, role: PlannedProcess['role']): string =>
  textOfAddresses(processes.filter((process) => process.role === role));
