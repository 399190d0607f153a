/** `Retention.clocks` for Cassandra. */
import { catchError, defer, map, type Observable, throwError } from 'rxjs';
import type { CqlSession } from './cql-session.js';
import { translateError } from './driver-errors.js';

const NODES_MAX = 5;
/** Not `now()`, which never goes back, and so stays ahead after a wrong clock has been corrected. */
const NOW = { query: "SELECT currentTimestamp() AS wall FROM system.local WHERE key = 'local'", parameters: [] };

/** Prefers nodes that are up, and takes the racks in turn, because the clocks of one rack can be wrong together. */
export function nodeClocks(session: Pick<CqlSession, 'nodes' | 'execute'>, timeoutMs: number): Observable<number>[] {
  const nodes = session.nodes();
  return nodes
    .map((node, at) => ({ ...node, turn: nodes.slice(0, at).filter(({ rack, isUp }) => isUp && rack === node.rack).length }))
    .sort((a, b) => Number(b.isUp) - Number(a.isUp) || a.turn - b.turn)
    .slice(0, NODES_MAX)
    .map(({ address }) =>
      defer(() => session.execute(NOW, { consistency: 'LOCAL_ONE', timeoutMs, node: address })).pipe(
        map(({ rows }) => (rows[0]!['wall'] as Date).getTime()),
        catchError((error: unknown) => throwError(() => translateError(error, 'read'))),
      ),
    );
}
