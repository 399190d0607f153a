/** Derives the variables of a host's gateway and store node from its directory, its settings and the cluster state. */
import { networkInterfaces } from 'node:os';
import { type AgentIdentity, type ClusterState, storesIn } from '@app/cluster-agent';
import { type Environment, type HostAddress, isLoopback, textOfAddresses } from '@app/environment';
import { memberOf, regionIn, ZONES } from './bootstrap.js';
import { inheritedAccess } from './gateway-access.js';
import { type HostFiles, portsOf } from './host-directory.js';
import type { DerivedVariable } from './settings-file.js';

export interface Host {
  readonly files: HostFiles;
  readonly address: HostAddress;
  /** The variables in the settings file, overridden by the environment. */
  readonly settings: Environment;
  /** The name of the host's store node, even if another process runs it. Null if the host has only a gateway. */
  readonly store: string | null;
}

/** Long enough for a load balancer that probes every second or two. */
export const DRAIN_MS = 5_000;

/**
 * Returns the variables of one role. Until the cluster has initial members, TRIPTYCH_MEMBERS is a placeholder, so that the other
 * variables can be validated.
 */
export function hostVariables(host: Host, { clusterId, name, role }: AgentIdentity, state: ClusterState): Environment {
  const { files, address, settings } = host;
  const { zone } = state.get(`process/${name}`)!;
  const shared = state.get('variables') ?? {};
  const [ports, storePorts] = [portsOf(address.port, role), portsOf(address.port, 'store')];
  // The state may still have this host's former address.
  const wire = { host: address.host, port: storePorts.port };
  const others = storesIn(state).flatMap((store) => (store.name === host.store ? [] : [store.address]));
  const derived: Record<DerivedVariable, string | undefined> = {
    TRIPTYCH_NODE_ID: name,
    TRIPTYCH_ZONE: zone,
    TRIPTYCH_STORE_ID: shared.TRIPTYCH_STORE_ID,
    TRIPTYCH_CLUSTER_ID: clusterId,
    TRIPTYCH_CLUSTER_DIR: files.agent(role),
    TRIPTYCH_DATA_DIR: files.rows,
    TRIPTYCH_ADMIN_TOKEN_FILE: files.adminToken,
    TRIPTYCH_SECRET_FILE: files.secret,
    TRIPTYCH_MEMBERS: JSON.stringify(state.get('bootstrap') ?? [memberOf({ name, zone, address: wire }, regionIn(state))]),
    TRIPTYCH_SEEDS: textOfAddresses(host.store === null && others.length > 0 ? others : [wire, ...others]),
    TRIPTYCH_REPLICATION_FACTOR: String(ZONES),
    TRIPTYCH_SURVIVE: 'zone',
    TRIPTYCH_TLS: 'required',
    TRIPTYCH_TLS_DIR: undefined,
    TRIPTYCH_PORT_HTTP: String(address.port),
    TRIPTYCH_PORT_WIRE: String(storePorts.port),
    TRIPTYCH_PORT_ADMIN: String(ports.adminPort),
    TRIPTYCH_PORT_METRICS: String(ports.metricsPort),
  };
  // A gateway can always reach the store node of its own host, whatever addresses its copy of the state has.
  const ownStore = role === 'gateway' && host.store !== null ? `127.0.0.1:${storePorts.adminPort}` : undefined;
  return {
    TRIPTYCH_HOST: listenHostFor(address.host),
    TRIPTYCH_DRAIN_MS: String(DRAIN_MS),
    TRIPTYCH_REGION: regionIn(state),
    ...(role === 'gateway' && inheritedAccess(state, settings, files.authKeys)),
    ...settings,
    ...derived,
    TRIPTYCH_ADVERTISE: address.host,
    TRIPTYCH_ADMIN_SEEDS: [ownStore, settings.TRIPTYCH_ADMIN_SEEDS].filter(Boolean).join(','),
  };
}

export function listenHostFor(advertised: string): string {
  if (isLoopback(advertised)) return advertised;
  const hasIPv6 = Object.values(networkInterfaces()).some((addresses) => addresses?.some(({ family }) => family === 'IPv6'));
  // `::` includes IPv4, but cannot be used if IPv6 is disabled.
  return hasIPv6 ? '::' : '0.0.0.0';
}

/** An empty variable counts as unset. */
export const withoutEmpty = (variables: Environment): Environment =>
  Object.fromEntries(Object.entries(variables).filter(([, value]) => value));
