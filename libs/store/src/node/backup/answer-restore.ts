/**
 * Responds to the requests of a restore into a running cluster (restore-messages.ts). Rows take the same path as rows that a peer
 * pushes during a repair. They are therefore fenced by the epoch, and they update the Merkle tree, item counts and watches.
 */
import { defer, forkJoin, map, of, type Observable } from 'rxjs';
import { TriptychError, type RingReply } from '@app/contracts';
import { PARTS_MAX_COUNT, type RestoreRequest, type RestoreStanding, type RowPart } from '../../core/backup/restore-messages.js';
import type { NodeParts } from '../node-parts.js';
import { tableUnknown } from '../rows/row-records.js';

type Parts = Pick<NodeParts, 'answers' | 'hasTable' | 'members' | 'operations' | 'requestTable' | 'tablesWithRows' | 'witness'>;

/** Fails with REQUEST_INVALID, STORE_TABLE_UNKNOWN, STORE_EPOCH_OLD, STORE_NOT_SYNCED or a write error. */
export function answerRestore(node: Parts, ring: () => RingReply, payload: unknown): Observable<RestoreStanding | null> {
  return defer(() => {
    const request = checked(payload);
    if (request.kind === 'inspect') return of(inspect(node, ring(), request.activate));
    const pushes = request.parts.map(({ table, row, difference, hlc }) =>
      node.answers.answer({ kind: 'push', table, row, difference, hlc, epoch: request.epochMark }),
    );
    return forkJoin(pushes).pipe(map(() => null));
  });
}

function inspect(node: Parts, ring: RingReply, activate: readonly string[]): RestoreStanding {
  const unknown = activate.find((table) => !node.hasTable(table));
  if (unknown !== undefined) throw tableUnknown(unknown);
  const inactive = activate.filter((table) => !node.requestTable(table));
  return {
    notReadyReason: notReadyReason(node, inactive),
    epochMark: node.members.mark,
    ring,
    tablesWithRows: node.tablesWithRows(),
    isIdle: node.operations.isIdle,
  };
}

function notReadyReason({ members, witness }: Parts, inactive: readonly string[]): string | null {
  const { phase } = members.status();
  if (phase === 'unknown' || !witness.isKnown || !witness.mayAcknowledge) return 'it is waiting for the other store nodes';
  if (phase === 'joint') return 'a membership change is in progress';
  return inactive.length === 0 ? null : `the table ${inactive[0]} is not active yet`;
}

function checked(payload: unknown): RestoreRequest {
  const request = (payload ?? {}) as RestoreRequest;
  const isValid =
    request.kind === 'inspect'
      ? Array.isArray(request.activate) && request.activate.every((table) => typeof table === 'string')
      : request.kind === 'merge' && Array.isArray(request.parts) && areValid(request.parts);
  if (isValid) return request;
  throw new TriptychError('REQUEST_INVALID', 'invalid restore request');
}

const areValid = (parts: readonly (Partial<RowPart> | null)[]): boolean =>
  parts.length > 0 &&
  parts.length <= PARTS_MAX_COUNT &&
  parts.every((part) => typeof part?.table === 'string' && typeof part.row === 'string' && part.difference instanceof Uint8Array);
