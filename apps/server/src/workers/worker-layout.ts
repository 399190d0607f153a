/**
 * The directories, ports and variables of a host's workers. Worker 1 uses the same layout as a single-worker host, so the number of
 * workers can change without moving any of its files.
 */
import path from 'node:path';
import { type AgentFiles, type AgentIdentity, readIdentity, systemFiles } from '@app/cluster-agent';
import type { Environment } from '@app/environment';
import { PORTS_PER_WORKER, type Role, type RoleVariables } from '@app/host';

/** A worker other than the first, in one role. */
export interface FurtherWorker {
  /** The worker's number, starting at 2. It determines the worker's ports. */
  readonly number: number;
  readonly identity: AgentIdentity;
}

const agentsOf = (first: Environment): string => path.join(first.TRIPTYCH_CLUSTER_DIR!, 'workers');
export const agentDirectoryOf = (first: Environment, number: number): string => path.join(agentsOf(first), String(number));

/** Returns the further workers that exist on disk, in order. */
export function furtherWorkersOf(first: Environment | undefined, files: AgentFiles = systemFiles): FurtherWorker[] {
  if (!first?.TRIPTYCH_CLUSTER_DIR) return [];
  const numbers = files.list(agentsOf(first)).flatMap((name) => (/^\d+$/.test(name) ? Number(name) : []));
  return numbers
    .toSorted((a, b) => a - b)
    .flatMap((number) => {
      const identity = readIdentity(agentDirectoryOf(first, number), files);
      return identity === null ? [] : { number, identity };
    });
}

export const rolesIn = (variables: RoleVariables): [Role, Environment][] =>
  Object.entries(variables).filter((entry): entry is [Role, Environment] => entry[1] !== undefined);

export function variablesOf(first: Environment, { number, identity: { name } }: FurtherWorker): Environment {
  const shifted = (port: string | undefined): string | undefined =>
    port && String(Number(port) + PORTS_PER_WORKER * (number - 1));
  return {
    ...first,
    TRIPTYCH_NODE_ID: name,
    TRIPTYCH_CLUSTER_DIR: agentDirectoryOf(first, number),
    // The rows are inside the first worker's directory, because that may be the mount point of the host's data disk.
    TRIPTYCH_DATA_DIR: first.TRIPTYCH_DATA_DIR && path.join(first.TRIPTYCH_DATA_DIR, 'workers', name),
    TRIPTYCH_PORT_WIRE: shifted(first.TRIPTYCH_PORT_WIRE),
    TRIPTYCH_PORT_ADMIN: shifted(first.TRIPTYCH_PORT_ADMIN),
  };
}
