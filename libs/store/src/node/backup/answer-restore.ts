/**
 * Responds to the requests of a restore into a running cluster (restore-messages.ts). Rows take the same paths as rows from a peer
 * during a repair. They are therefore fenced by the epoch, and they update the Merkle tree, item counts and watches.
 */
import { defer, forkJoin, map, Observable, of } from 'rxjs';
import { type RingReply } from '@app/contracts';
import { type RecordPart, type RestoreRequest, type NodeRestoreState } from '../../core/backup/restore-messages.js';
import { indexesIn, INDEXES_FEATURE, OVERFLOW_FEATURE, ROW_FEATURES } from '../../core/membership/features.js';
import { tableOfIndex } from '../../core/row/owner-entries.js';
import { RowNames } from '../../core/row/row-names.js';
import { hasRows, type NodeParts } from '../node-parts.js';
import { notSynced, tableUnknown } from '../rows/row-records.js';
import { StoredRow } from '../rows/stored-row.js';
import { checkIndex } from '../input/client-requests.js';
import { decoded } from '../input/fields.js';
import { checkRestoreRequest } from '../input/node-requests.js';

/** Fails with REQUEST_INVALID, STORE_TABLE_UNKNOWN, STORE_EPOCH_OLD, STORE_NOT_SYNCED or a write error. */
export function answerRestore(node: NodeParts, ring: () => RingReply, payload: unknown): Observable<NodeRestoreState | null> {
  return defer(() => {
    const request = payload as RestoreRequest;
    checkRestoreRequest(request);
    if (request.kind === 'inspect') return of(inspect(node, ring(), request.activate));
    const { parts, epochMark: epoch } = request;
    const pushes = parts
      .filter((part) => 'difference' in part)
      .map(({ table, row, difference, hlc }) => node.answers.answer({ kind: 'push', table, row, difference, hlc, epoch }));
    const records = parts.filter((part): part is RecordPart => !('difference' in part));
    return forkJoin([takeRecords(node, records, epoch), ...pushes]).pipe(map(() => null));
  });
}

/** Like a push, this checks the epoch both before and after the write (peer-answers.ts). */
function takeRecords(node: NodeParts, parts: readonly RecordPart[], epochMark: number): Observable<null> {
  return new Observable((subscriber) => {
    const mismatch = node.members.epochMismatch(epochMark);
    if (mismatch !== null) throw mismatch;
    const rows = parts.map((part) => {
      if (!node.hasTable(part.table)) throw tableUnknown(part.table);
      if (!node.witness.mayAcknowledge) throw notSynced(part);
      // Later writes must be dated after the restored version.
      node.hlc.observe(part.hlc, node.options.clock.wallMs());
      const key = new RowNames(part.table, part.row);
      // Copy the record, because the request is a view of a buffer that will be reused.
      return decoded('a row', Buffer.from(part.record), (value) => new StoredRow(key, [{ key: key.keys.header(), value }]));
    });
    node.rows.takeStored(rows, (error) => {
      const failure = error ?? node.members.epochMismatch(epochMark);
      if (failure !== null) return subscriber.error(failure);
      subscriber.next(null);
      subscriber.complete();
    });
  });
}

function inspect(node: NodeParts, ring: RingReply, activate: readonly string[]): NodeRestoreState {
  const indexes = indexesIn(activate);
  for (const index of indexes) checkIndex({ table: tableOfIndex(index), list: index.slice(index.indexOf('/') + 1) });
  const others = activate.filter((name) => indexesIn([name]).length === 0);
  const unknown = others.find((name) => !ROW_FEATURES.includes(name) && !node.hasTable(name));
  if (unknown !== undefined) throw tableUnknown(unknown);
  const inactive = others.filter((name) => !(ROW_FEATURES.includes(name) ? node.requestFeature(name) : node.requestTable(name)));
  // A new epoch would interrupt the restore, so the indexes are declared before the first row.
  if (indexes.filter((index) => !node.indexes.restore(index)).length > 0) inactive.push(INDEXES_FEATURE);
  return {
    notReadyReason: notReadyReason(node, inactive),
    epochMark: node.members.mark,
    ring,
    tablesWithRows: [...node.tables.keys()].filter((table) => hasRows(node, table)),
    isIdle: node.operations.isIdle,
    takesRecords: true,
    takesIndexes: true,
    storeId: node.regions.links.own.storeId,
  };
}

function notReadyReason({ members, witness }: NodeParts, inactive: readonly string[]): string | null {
  // The restore accepts the loss before it sends rows, but first inspects the nodes.
  if (witness.isStoreLost && inactive.length === 0) return null;
  const { phase } = members.status();
  if (phase === 'unknown' || !witness.isKnown || !witness.mayAcknowledge) return 'it is waiting for the other store nodes';
  if (phase === 'joint') return 'a membership change is in progress';
  const [name] = inactive;
  if (name === undefined) return null;
  if (name === INDEXES_FEATURE) return 'the indexes are not declared yet';
  if (name === OVERFLOW_FEATURE) return `${name} is not active yet`;
  return ROW_FEATURES.includes(name) ? `${name} are not active yet` : `the table ${name} is not active yet`;
}
