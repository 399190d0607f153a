/** The identity that a process presents in the handshake with other processes of its cluster. */
import { STORED_TABLES } from '@app/contracts';
import type { WireIdentity } from '@app/wire';
import { schemaHash, tableHashes } from '../core/row/schema-hash.js';
import type { TableSchema } from '../core/row/table-schema.js';

export interface ProcessIdentityOptions extends Pick<WireIdentity, 'clusterId' | 'name' | 'role'> {
  /** The tables that the process knows. Defaults to the tables of a Triptych cluster. */
  readonly tables?: readonly TableSchema[] | undefined;
  /** The build that the process runs. */
  readonly release?: string | undefined;
}

/** Builds the `identity` option of a WireClient, WireServer or WireTransport. */
export function processIdentity({
  clusterId,
  name,
  role,
  tables = STORED_TABLES,
  release,
}: ProcessIdentityOptions): WireIdentity {
  return {
    clusterId,
    name,
    role,
    schemaHash: schemaHash(tables),
    tables: tableHashes(tables),
    ...(release !== undefined && { release }),
  };
}
