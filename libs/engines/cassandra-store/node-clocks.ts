/** `Retention.clocks` for Cassandra. */
import { catchError, defer, map, throwError } from 'rxjs';
import type { ClockProbe } from '@app/list-store';
import type { CqlSession } from './cql-session.js';
import { translateError } from './driver-errors.js';

/** Not `now()`, which never goes back, and so stays ahead after a wrong clock has been corrected. */
const NOW = { query: "SELECT currentTimestamp() AS wall FROM system.local WHERE key = 'local'", parameters: [] };

/** A rack is a zone. */
export const nodeClocks = (session: Pick<CqlSession, 'nodes' | 'execute'>, timeoutMs: number): ClockProbe[] =>
  session.nodes().map(({ address, rack, isUp }) => ({
    zone: rack,
    isUp,
    wallMs$: defer(() => session.execute(NOW, { consistency: 'LOCAL_ONE', timeoutMs, node: address })).pipe(
      map(({ rows }) => (rows[0]!['wall'] as Date).getTime()),
      catchError((error: unknown) => throwError(() => translateError(error, 'read'))),
    ),
  }));
