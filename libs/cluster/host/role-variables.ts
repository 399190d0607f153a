/** Derives the variables of both roles from a single set, for a deployment that has no host directory. */
import path from 'node:path';
import type { Environment } from '@app/environment';
import type { Role } from './host-directory.js';

/** The variables of each role that a process runs. */
export type RoleVariables = Partial<Record<Role, Environment>>;

/** @param environment the variables of a store node, together with those that only a gateway reads */
export function rolesOfVariables(environment: Environment, role: Role | undefined): RoleVariables {
  return { ...(role !== 'gateway' && { store: environment }), ...(role !== 'store' && { gateway: gatewayBeside(environment) }) };
}

function gatewayBeside(store: Environment): Environment {
  const { TRIPTYCH_CLUSTER_DIR: agent, TRIPTYCH_TLS_DIR: certificates } = store;
  const name = `gateway-${store.TRIPTYCH_NODE_ID}`;
  return {
    ...store,
    TRIPTYCH_NODE_ID: name,
    TRIPTYCH_PORT_ADMIN: nextPort(store.TRIPTYCH_PORT_ADMIN),
    TRIPTYCH_PORT_METRICS: nextPort(store.TRIPTYCH_PORT_METRICS),
    TRIPTYCH_CLUSTER_DIR: agent && path.join(agent, 'gateway'),
    // `triptych certificates` writes store/NODE and gateway/NAME.
    TRIPTYCH_TLS_DIR: certificates && path.join(certificates, '../../gateway', name),
  };
}

/** Leaves an invalid value as it is, so that the error message quotes what was given. */
const nextPort = (port: string | undefined): string | undefined => (/^\d+$/.test(port ?? '') ? String(Number(port) + 1) : port);
