/** The files and ports of a host. docs/reference/ports-and-files.md describes them. */
import { existsSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { readIdentity } from '@app/cluster-agent';

export const ROLES = ['store', 'gateway'] as const;
export type Role = (typeof ROLES)[number];

export interface HostFiles {
  readonly settings: string;
  readonly adminToken: string;
  /** The value of TRIPTYCH_SECRET_FILE. The file does not exist, because the token secrets are in the cluster state. */
  readonly secret: string;
  /** A copy of the key file that `init` was given, if any. */
  readonly authKeys: string;
  readonly rows: string;
  readonly agents: string;
  readonly agent: (role: Role) => string;
  readonly lock: (role: Role) => string;
}

export const filesOf = (directory: string): HostFiles => ({
  settings: path.join(directory, 'triptych.env'),
  adminToken: path.join(directory, 'admin.token'),
  secret: path.join(directory, 'secret'),
  authKeys: path.join(directory, 'auth-keys.json'),
  rows: path.join(directory, 'store'),
  agents: path.join(directory, 'cluster'),
  agent: (role) => path.join(directory, 'cluster', role),
  lock: (role) => path.join(directory, `${role}.lock`),
});

/**
 * Returns the store nodes of the host in this directory. Returns none if it is not a host's directory, or the host has no store node.
 * @throws CommandError if the node's identity cannot be read
 */
export function storeNodesOfHost(directory: string): { clusterId: string; name: string; dataDirectory: string }[] {
  const files = filesOf(directory);
  const identity = readIdentity(files.agent('store'));
  if (identity === null) return [];
  const { clusterId } = identity;
  const workers = path.join(files.rows, 'workers');
  const names = existsSync(workers) ? readdirSync(workers).filter((name) => /-w\d+$/.test(name)) : [];
  return [
    { clusterId, name: identity.name, dataDirectory: files.rows },
    ...names.map((name) => ({ clusterId, name, dataDirectory: path.join(workers, name) })),
  ];
}

/** Each further worker uses the next block of this many ports. */
export const PORTS_PER_WORKER = 6;

export interface RolePorts {
  /** The HTTP port of a gateway, or the wire port of a store node. */
  readonly port: number;
  readonly adminPort: number;
  readonly metricsPort: number;
}

export function portsOf(httpPort: number, role: Role): RolePorts {
  return role === 'store'
    ? { port: httpPort + 1, adminPort: httpPort + 2, metricsPort: httpPort + 4 }
    : { port: httpPort, adminPort: httpPort + 3, metricsPort: httpPort + 5 };
}
