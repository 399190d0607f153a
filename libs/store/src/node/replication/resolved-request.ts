/**
 * Resolves the table, the level and the session of a client request, whose shape has been checked (../input). Throws
 * REQUEST_INVALID, LEVEL_UNKNOWN or LEVEL_NOT_ALLOWED before the request has any effect.
 */
import { TriptychError, type ConsistencyLevel, type ListRequest, type PrepareRequest, type RowRequest } from '@app/contracts';
import type { Clock } from '@app/time';
import { type HybridLogicalClock } from '../../core/causality/hybrid-logical-clock.js';
import { NOTHING_SEEN, type SeenRow } from '../../core/causality/seen-row.js';
import { parseLevel } from '../../core/quorum/consistency-level.js';
import { matches } from '../../core/row/attributes.js';
import { isUpdate } from '../../core/row/delta.js';
import { NOTHING_PENDING, type PendingWrites } from '../../core/row/superseded-dots.js';
import { type TableSchema } from '../../core/row/table-schema.js';
import { tableWaiting } from '../rows/row-records.js';
import { decodeRequestDelta, decodeRequestSeen } from '../input/client-state.js';
import { check } from '../input/fields.js';

export interface ResolvedRequest {
  /** Whether the read involves every linked region (G6). */
  readonly everyRegion: boolean;
  /** An import does not rewrite the items that it finds (G1). */
  readonly isImport?: true;
  readonly schema: TableSchema;
  readonly level: ConsistencyLevel;
  readonly seen: SeenRow;
  /** See `GetRequest.isBasis`. */
  readonly isBasis?: boolean;
}

export interface ResolutionPorts {
  readonly tables: ReadonlyMap<string, TableSchema>;
  /** Returns whether a table is active (features.ts). A request starts the activation of a table that is `activatedByUse`. */
  readonly requestTable: (table: string) => boolean;
  readonly hlc: HybridLogicalClock;
  readonly clock: Clock;
}

export function resolveRead(request: RowRequest, ports: ResolutionPorts): ResolvedRequest {
  const resolved = resolve(request, ports);
  refuseLevel(resolved.level === 'ANY', 'ANY is only valid for writes');
  return resolved;
}

export function resolveWrite(request: RowRequest, ports: ResolutionPorts): ResolvedRequest {
  const resolved = resolve(request, ports);
  if (resolved.level === 'ANY')
    refuseLevel(resolved.schema.sloppy !== true, `ANY needs a table that allows sloppy quorums; ${request.table} does not`);
  return resolved;
}

/**
 * Also advances the local clock to the session's clock. The session's next write then gets a later timestamp than anything the
 * session has seen (F16).
 */
function resolve(request: RowRequest, { tables, requestTable, hlc, clock }: ResolutionPorts): ResolvedRequest {
  const schema = tables.get(request.table);
  if (schema === undefined) throw new TriptychError('REQUEST_INVALID', `unknown table ${request.table}`);
  if (!requestTable(request.table)) throw tableWaiting(request.table);
  const level = request.level === undefined ? (schema.level ?? 'QUORUM') : parseLevel(request.level);
  const seen = request.seen === undefined ? NOTHING_SEEN : decodeRequestSeen(request.seen);
  if (seen.hlc > hlc.last) hlc.observe(seen.hlc, clock.wallMs());
  return { schema, level, seen, everyRegion: level === 'EACH_QUORUM' || (request as ListRequest).everyRegion === true };
}

export function refuseLevel(isRefused: boolean, message: string): void {
  if (isRefused) throw new TriptychError('LEVEL_NOT_ALLOWED', message);
}

export function filterOf({ where, table }: ListRequest, schema: TableSchema): ((value: Uint8Array) => boolean) | undefined {
  if (where === undefined) return undefined;
  check(schema.attributes === true, `table ${table} cannot be filtered by attributes`);
  return (value) => matches(value, where);
}

/**
 * Returns the session's earlier writes to this item whose outcome is unknown.
 * @throws REQUEST_INVALID
 */
export function pendingOf(request: PrepareRequest, seen: SeenRow): PendingWrites {
  if (request.pending === undefined && seen.pending.length === 0) return NOTHING_PENDING;
  const dots = seen.pending.filter(({ item }) => item === request.item).map(({ dot }) => dot);
  const delta = request.pending === undefined ? null : decodeRequestDelta(request.pending, request);
  check(delta === null || delta.item === request.item, 'the pending delta belongs to another item');
  // A pending update is never superseded. It ends with its cell, or loses to a later timestamp (F27).
  if (delta !== null && isUpdate(delta)) return { dots, delta: { ...delta, supersedes: [] } };
  return { dots: delta === null ? dots : [...dots, delta.dot], delta };
}
