/**
 * Checks that Cassandra acknowledges a write only once it is on disk. Its default, `commitlog_sync: periodic`, acknowledges up to 10
 * seconds earlier. Each node has its own setting.
 */
import { TriptychError } from '@app/contracts';
import type { CqlSession } from './cql-session.js';

const SETTING = { query: "SELECT value FROM system_views.settings WHERE name = 'commitlog_sync'", parameters: [] };
const TIMEOUT_MS = 2_000;
/** The protocol's codes for a missing permission and a missing table. */
const UNREADABLE: readonly unknown[] = [0x2100, 0x2200];
const ACCEPT =
  "To accept that loss instead, set TRIPTYCH_CASSANDRA_DURABILITY=periodic, or durability: 'periodic' in the option cassandra";

/** The setting of each node that responded, by address. Null if the node does not reveal it. */
export type CommitLogSyncs = ReadonlyMap<string, string | null>;

export async function readCommitLogSyncs(session: Pick<CqlSession, 'nodes' | 'execute'>): Promise<CommitLogSyncs> {
  const read = (node: string): Promise<[string, string | null][]> =>
    session.execute(SETTING, { consistency: 'LOCAL_ONE', timeoutMs: TIMEOUT_MS, node }).then(
      ({ rows }) => [[node, rows[0] === undefined ? null : String(rows[0]['value'])]],
      (error: { readonly code?: unknown }) => (UNREADABLE.includes(error.code) ? [[node, null]] : []),
    );
  const found = await Promise.all(session.nodes().flatMap(({ address, isUp }) => (isUp ? read(address) : [])));
  return new Map(found.flat());
}

/** Returns the weakest setting, or null if it is unknown. */
export function weakestOf(syncs: CommitLogSyncs): string | null {
  const all = [...syncs.values()];
  return all.includes('periodic') ? 'periodic' : all.includes(null) ? null : (all[0] ?? null);
}

/** Returns the reason why an acknowledged write could be lost, or null. */
export function durabilityError(syncs: CommitLogSyncs, user = 'ROLE'): TriptychError | null {
  const weakest = weakestOf(syncs);
  if (syncs.size === 0)
    return new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no Cassandra node is reachable', { needed: 1, alive: 0 });
  if (weakest !== null && weakest !== 'periodic') return null;
  const nodes = [...syncs].flatMap(([node, sync]) => (sync === weakest ? node : [])).join(', ');
  const problem =
    weakest === null
      ? `cannot read commitlog_sync on ${nodes}, whose default lets a crash lose acknowledged writes. ` +
        `Run GRANT SELECT ON system_views.settings TO ${user}`
      : `commitlog_sync is periodic on ${nodes}, so a crash can lose acknowledged writes. In cassandra.yaml, set commitlog_sync: group ` +
        'and commitlog_sync_group_window: 2ms, remove commitlog_sync_period, and restart each node';
  return new TriptychError('GATEWAY_STARTING', `Cassandra: ${problem}. ${ACCEPT}`);
}
