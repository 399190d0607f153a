/**
 * Lists the rows in a part of the ring. All replicas are queried, because some may lack an acknowledged write. For each slot,
 * enough replicas must respond to overlap every write quorum (two of three).
 *
 * Each node returns its rows in token order, one page at a time. The nodes' pages can end at different rows. The merged page ends
 * at the earliest of those rows, and the next page starts there.
 */
import {
  type CallContext,
  type NodeId,
  type RingMember,
  type RowKey,
  type ScanReply,
  type ScanRequest,
  TriptychError,
} from '@app/contracts';
import type { ScannedRow, TableScanReply, TableScanRequest } from '@app/list-store';
import { type Token, tokenOf } from '@app/store';
import { catchError, defer, forkJoin, map, type Observable, of, throwError } from 'rxjs';
import { emptyOnQuorum } from './empty-rows.js';
import type { PlacedRing } from './placed-ring.js';

export interface ScanGatherPorts {
  readonly ring: PlacedRing;
  /** Maximum number of replicas per slot that may fail to respond. */
  readonly spare: number;
  readonly call: (node: RingMember, request: ScanRequest, context: CallContext) => Observable<ScanReply>;
}

const PAGE = 500;

interface Answer extends ScanReply {
  readonly node: NodeId;
}

/** Fails with STORE_QUORUM_UNAVAILABLE, or with REQUEST_INVALID if the part does not exist. */
export function gatherScan(
  { ring, spare, call }: ScanGatherPorts,
  { table, part, parts, after, takesTurns, skipsEmpty }: TableScanRequest,
  context: CallContext,
): Observable<TableScanReply> {
  return defer(() => {
    const { setOfSlot, sets: allSets } = ring.sets;
    const slots = setOfSlot.length;
    if (!(Number.isInteger(part) && Number.isInteger(parts) && part >= 0 && part < parts && parts <= slots)) {
      throw new TriptychError('REQUEST_INVALID', `part and parts must be integers with 0 <= part < parts <= ${slots}`);
    }
    const [fromSlot, toSlot] = [part, part + 1].map((each) => Math.floor((each * slots) / parts)) as [number, number];
    const request: ScanRequest = {
      table,
      fromSlot,
      toSlot,
      limit: PAGE,
      ...(takesTurns && { takesTurns }),
      ...(skipsEmpty && { skipsEmpty }),
      ...(after !== undefined && { after: JSON.parse(after) as RowKey }),
    };
    const sets = [...new Set(setOfSlot.slice(fromSlot, toSlot))].map((set) => allSets[set]!.nodes);
    const asked = ring.reply.members.filter(({ node }) => sets.some((nodes) => nodes.includes(node)));
    return forkJoin(
      asked.map((member) =>
        call(member, request, context).pipe(
          map((reply): Answer | null => ({ ...reply, node: member.node })),
          catchError((error: unknown) => (error instanceof TriptychError ? of(null) : throwError(() => error))),
        ),
      ),
    ).pipe(
      map((all) => {
        const answers = all.filter((answer) => answer !== null);
        const silent = (nodes: readonly NodeId[]): number =>
          nodes.filter((node) => !answers.some((answer) => answer.node === node)).length;
        const worst = Math.max(...sets.map(silent));
        if (worst > spare)
          throw new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few replicas responded to list every row', {
            silent: worst,
            spare,
          });
        return merged(answers, table, skipsEmpty && emptyOnQuorum(ring, answers));
      }),
    );
  });
}

function merged(
  replies: readonly Answer[],
  table: string,
  isEmpty: ReturnType<typeof emptyOnQuorum> | undefined,
): TableScanReply {
  const end = pageEnd(replies.map(({ lookedTo }) => lookedTo));
  const copies = replies.flatMap(({ node, rows }) => rows.map((copy) => ({ ...copy, node })));
  const [rows, skipped]: [ScannedRow[], ScannedRow[]] = [[], []];
  for (const [row, own] of Map.groupBy(copies, (copy) => copy.row)) {
    const key = { table, row };
    if (end !== null && isBefore(end, placed(key))) continue;
    // The version combines the digests of all replicas. If they differ, a repair will follow and change the version again.
    const digests = new Set(own.map(({ digest }) => Buffer.from(digest).toString('base64')));
    (isEmpty?.(key, own) === true ? skipped : rows).push({ row, version: [...digests].sort().join() });
  }
  return { rows, ...(isEmpty && { skipped }), next: end === null ? null : JSON.stringify(end.key) };
}

interface PlacedKey {
  readonly key: RowKey;
  readonly token: Token;
}

export const placed = (key: RowKey): PlacedKey => ({ key, token: tokenOf(key.table, key.row) });

/** Returns the earliest row at which a node's page ends, or null if no node has further rows. */
export function pageEnd(lookedTo: readonly (RowKey | null)[]): PlacedKey | null {
  const ends = lookedTo.flatMap((key) => (key === null ? [] : placed(key)));
  return ends.length === 0 ? null : ends.reduce((first, other) => (isBefore(other, first) ? other : first));
}

/** Compares rows in the order that nodes use: by token, and by name in the rare case of a collision. */
export function isBefore(a: PlacedKey, b: PlacedKey): boolean {
  if (a.token !== b.token) return a.token < b.token;
  return Buffer.compare(Buffer.from(`${a.key.table}\0${a.key.row}`), Buffer.from(`${b.key.table}\0${b.key.row}`)) < 0;
}
