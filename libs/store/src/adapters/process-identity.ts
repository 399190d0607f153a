/** What a process says of itself when it connects to others of its cluster, or when they connect to it. */
import type { WireIdentity } from '@app/wire';
import { schemaHash, tableHashes } from '../core/row/schema-hash.js';
import type { TableSchema } from '../core/row/table-schema.js';
import { TABLES } from '../node/default-tables.js';

export interface ProcessIdentityOptions extends Pick<WireIdentity, 'clusterId' | 'name' | 'role'> {
  /** The tables that the process knows. Default: those of the films product. */
  readonly tables?: readonly TableSchema[] | undefined;
  /** The build that it runs, for people and logs. */
  readonly release?: string | undefined;
}

/** The `identity` of a WireClient, WireServer or WireTransport. */
export function processIdentity({ clusterId, name, role, tables = TABLES, release }: ProcessIdentityOptions): WireIdentity {
  return {
    clusterId,
    name,
    role,
    schemaHash: schemaHash(tables),
    tables: tableHashes(tables),
    ...(release !== undefined && { release }),
  };
}
