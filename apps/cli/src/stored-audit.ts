/**
 * The audit log of a cluster on Cassandra. Store nodes normally keep the log, and such a cluster has none, so the commands record
 * themselves in a row next to the lists.
 */
import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { lastValueFrom } from 'rxjs';
import type { AuditEntry } from '@app/admin-api';
import type { ClusterConnection } from '@app/cluster-admin';
import { AUDIT_ENTRIES_MAX } from '@app/cluster-agent';
import { BATCH_ITEMS_MAX, type RowKey, SYSTEM_TABLE } from '@app/contracts';
import { type ListStore, readList } from '@app/list-store';
import { type Output, userName } from '@app/terminal';
import { callContext } from './commands/list-options.js';

const AUDIT_ROW: RowKey = { table: SYSTEM_TABLE, row: 'audit' };

/** Returns whether the cluster uses Cassandra, and has no store node whose admin port the command can call. */
export function hasStoredAudit(cluster: Pick<ClusterConnection, 'origin' | 'variables'>): boolean {
  const { kind } = cluster.origin;
  if (kind !== 'local' && kind !== 'seeds') return false;
  const { TRIPTYCH_ENGINE, TRIPTYCH_MIGRATE_TO } = cluster.variables();
  return TRIPTYCH_MIGRATE_TO ? kind === 'seeds' : TRIPTYCH_ENGINE === 'cassandra';
}

/** Appends an entry, and drops the oldest ones. A failure is only a warning, so that operators can act during an outage. */
export async function storeAudit(store: ListStore, action: object, output: Output): Promise<void> {
  const entry: AuditEntry = {
    at: new Date().toISOString(),
    by: userName(),
    via: hostname(),
    call: 'command',
    body: JSON.stringify(action),
    outcome: 'done',
  };
  try {
    const earlier = await lastValueFrom(readList(store, AUDIT_ROW, callContext));
    const remove = earlier.slice(0, 1 - AUDIT_ENTRIES_MAX).map(({ item }) => item);
    const add = [{ item: randomUUID(), value: Buffer.from(JSON.stringify(entry)) }];
    await lastValueFrom(store.writeAll({ ...AUDIT_ROW, add, remove: remove.slice(0, BATCH_ITEMS_MAX - 1) }, callContext()));
  } catch (error) {
    output.warn(`the audit log may not show this command: ${(error as Error).message}`);
  }
}

/** Returns the entries, oldest first. */
export async function storedAudit(store: ListStore): Promise<AuditEntry[]> {
  const items = await lastValueFrom(readList(store, AUDIT_ROW, callContext));
  return items.map(({ value }) => JSON.parse(Buffer.from(value).toString()) as AuditEntry);
}
