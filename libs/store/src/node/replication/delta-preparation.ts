/**
 * The part of PREPARE that follows the read. Builds the complete delta for an add, move or remove from the local row and the item
 * as read at a quorum.
 */
import { assert, TriptychError, type Item, type Placement, type PrepareRequest, type RowKey } from '@app/contracts';
import type { Clock } from '@app/time';
import { sameDot, type Dot } from '../../core/causality/dot.js';
import { physicalMs, readingAt, type HybridLogicalClock } from '../../core/causality/hybrid-logical-clock.js';
import { hasUnlistedRemovals } from '../../core/causality/seen-batch.js';
import { asItem, NOTHING_KNOWN, showItem, type RowKnowledge, type ShownItem } from '../../core/row/causal-map.js';
import { isCell, type Delta, type LiveDelta, type Version } from '../../core/row/delta.js';
import { firstPosition, lastPosition, positionBetween } from '../../core/row/position.js';
import { refreshReading } from '../../core/row/refresh.js';
import { namesOf } from '../../core/row/row-names.js';
import {
  basesOfPlace,
  supersededByCell,
  supersededByPlace,
  supersededByRemove,
  withAbsentAdds,
  type PendingWrites,
} from '../../core/row/superseded-dots.js';
import type { TableSchema } from '../../core/row/table-schema.js';
import type { DotMinter } from '../rows/dot-minter.js';
import { PromisedAdds } from '../rows/promised-adds.js';
import { rowDamaged } from '../rows/row-records.js';
import type { RowStore } from '../rows/row-store.js';
import type { ResolvedRequest } from './resolved-request.js';

export interface FoundItem {
  readonly item: Item | null;
  readonly versions: readonly LiveDelta[];
  /** The state of the row in which the item was found. */
  readonly row: RowKnowledge;
}

export function foundItem(versions: readonly LiveDelta[], row: RowKnowledge, { siblings }: TableSchema): FoundItem {
  const shown = showItem(versions, siblings);
  return { item: shown && asItem(shown), versions, row };
}

export interface PreparedWrite {
  readonly delta: Delta | null;
  readonly item: Item | null;
}

export interface DeltaPreparationPorts {
  readonly rows: RowStore;
  readonly minter: DotMinter;
  readonly hlc: HybridLogicalClock;
  readonly clock: Clock;
  readonly hasRegions: () => boolean;
}

export class DeltaPreparation {
  readonly promised: PromisedAdds;

  constructor(private readonly ports: DeltaPreparationPorts) {
    this.promised = new PromisedAdds(ports.rows, ports.clock);
  }

  /**
   * Returns how many more items fit in the row. It is negative if concurrent adds have exceeded the limit.
   * @param items the items that need the room, and whose earlier PREPAREs therefore do not count
   */
  roomFor(key: RowKey, { maxItemsPerRow }: TableSchema, items: readonly string[]): number {
    return maxItemsPerRow - this.ports.rows.latestHeader(key).itemCount - this.promised.count(key, items);
  }

  /**
   * Returns the dot for an upsert of an absent item, which now counts toward the row's limit.
   * @throws TriptychError LIST_FULL
   */
  reserveRoom(key: RowKey, schema: TableSchema, { item, condition }: PrepareRequest, mint: () => Dot): Dot {
    const { rows } = this.ports;
    // A concurrent upsert of the same item may have taken the last place since the read.
    if (condition?.needsItem || rows.latestVersions(key, item).some(isCell)) return mint();
    if (this.roomFor(key, schema, [item]) < 1) throw listFull(schema);
    const dot = mint();
    this.promised.add(key, item, dot, schema.maxItemsPerRow - rows.latestHeader(key).itemCount);
    return dot;
  }

  /**
   * @param atQuorum the item as read at a quorum, or null if there was no read. An add relies only on this result, because state
   *   that only this replica holds may still be lost.
   * @param latest the item's latest local versions, if the caller has just read them
   * @param hasRoom whether a new item is known to be within the item limit, or is exempt from it
   */
  prepare(
    request: PrepareRequest,
    resolved: ResolvedRequest,
    uncertain: PendingWrites,
    atQuorum: FoundItem | null,
    latest?: readonly LiveDelta[],
    hasRoom = request.isCopy === true,
  ): PreparedWrite {
    const { rows, minter, hlc, clock } = this.ports;
    const { schema } = resolved;
    const { operation, item } = request;
    assert(operation.kind !== 'update', 'update-preparation.ts prepares updates');
    assert(
      atQuorum !== null || (operation.kind === 'add' && !readsItemFirst(resolved)),
      'only a plain add skips the read (F4, F20)',
    );
    // A recent add has no date in the token, so a removal that is limited by date leaves it alone.
    const pending =
      request.writtenBeforeMs === undefined
        ? withAbsentAdds(uncertain, resolved.seen, item, atQuorum?.row ?? rows.latestHeader(request))
        : uncertain;
    // An add leaves an existing item unchanged, except in tables where an add overwrites the value.
    const found = schema.siblings === 'latest' ? null : (atQuorum?.item ?? null);
    // If a removal that the session does not list may still delete the item, an add rewrites it unchanged (seen-batch.ts).
    // Another region may always hold such a removal, even one that is unlinked at present (G1).
    // So may another replica, if the item was read from this one alone.
    const mayBeRemoved =
      resolved.level === 'ONE' || hasUnlistedRemovals(resolved.seen) || (this.ports.hasRegions() && !resolved.isImport);
    const refreshAtMs = operation.kind === 'add' ? request.refreshAtMs : undefined;
    const kept =
      operation.kind === 'add' && pending.dots.length === 0 && (mayBeRemoved || refreshAtMs !== undefined) ? found : null;
    const isPending = pending.dots.length > 0 || kept !== null;
    const key = namesOf(request);
    const { versions, held } = affectedBy(request, latest ?? rows.latestVersions(key, item), atQuorum?.versions ?? []);
    const header = rows.latestHeader(key);
    if (header.isDamaged) throw rowDamaged(request);
    const shown = showItem(versions, schema.siblings);
    if (operation.kind === 'remove' && held.length === 0 && !isPending) return { delta: null, item: null };
    if (operation.kind === 'move' && shown === null)
      throw new TriptychError('ITEM_NOT_FOUND', `${item} is not in the list`, { item });
    if (operation.kind === 'add') {
      if (found !== null && operation.placement === undefined && !isPending) return { delta: null, item: found };
      if (shown === null && !hasRoom && this.roomFor(key, schema, [item]) < 1) throw listFull(schema);
    }
    const dot = minter.mint(key, header.context);
    if (operation.kind === 'add' && shown === null && !request.condition?.needsItem)
      this.promised.add(key, item, dot, schema.maxItemsPerRow - header.itemCount);
    const reading = hlc.next(clock.wallMs());
    let version: Version | null = null;
    const known = { held, pending, read: atQuorum?.row ?? NOTHING_KNOWN };
    let dots: readonly Dot[];
    if (operation.kind === 'remove') dots = supersededByRemove(known);
    else {
      const position = this.#place(request, operation.placement, shown, reading, dot);
      // An item that a quorum holds keeps its cell (the version with its value and timestamp). A move writes only a place, which
      // remains valid as long as the cell that it is based on is live. If a pending removal may still delete the cell, an add
      // rewrites the cell, but a move never does (F13).
      if (shown !== null && (operation.kind === 'move' || (found !== null && !isPending))) {
        version = { facet: 'place', position, bases: basesOfPlace(known) };
        assert(version.bases.length > 0, 'a position is based on a cell (F13)');
        dots = supersededByPlace(known);
      } else {
        version = {
          facet: 'cell',
          position,
          value: operation.kind === 'add' ? (kept ?? operation).value : shown!.cell.version.value,
        };
        dots = supersededByCell(known);
      }
    }
    // A write that follows another in real time must get a later timestamp, regardless of clock skew (F16, F20).
    const { writtenAtMs } = kept ?? request;
    const named = operation.kind === 'add' && writtenAtMs !== undefined ? readingAt(writtenAtMs) : reading;
    // A supplied timestamp may come from a machine whose clock is ahead.
    const asked = hlc.observe(named, clock.wallMs()) ? named : reading;
    // A write's timestamp must also be later than those of the pending writes that it supersedes. Otherwise, a value that had
    // lost to a pending write would win again when this write arrives.
    const superseded = [...held.map((each) => each.hlc), ...(isPending ? [resolved.seen.hlc, pending.delta?.hlc ?? 0] : [])];
    const date = readsItemFirst(resolved)
      ? Math.max(asked, ...superseded.map((earlier) => Math.min(earlier + 1, Number.MAX_SAFE_INTEGER)))
      : asked;
    // An import keeps its date after a move, but cannot make the item older even if this node's clock has rejected that date.
    const atMs = resolved.isImport && writtenAtMs !== undefined ? physicalMs(asked) : refreshAtMs;
    const stamp = atMs === undefined ? date : refreshReading(atMs, held, pending.delta);
    const delta: Delta = { item, dot, hlc: stamp, supersedes: dots, version };
    assert((version === null) === (operation.kind === 'remove'), 'a delta lacks a version exactly if it is a removal');
    assert(operation.kind !== 'move' || version?.facet === 'place', 'a move writes no cell (F13)');
    return { delta, item: resultOf(delta, shown) };
  }

  #place(request: PrepareRequest, placement: Placement | undefined, shown: ShownItem | null, reading: number, dot: Dot): string {
    if (placement === undefined) return shown?.position ?? lastPosition(reading, dot);
    if (placement === 'last') return lastPosition(reading, dot);
    if (placement === 'first') return firstPosition(reading, dot);
    const isBefore = 'before' in placement;
    const name = isBefore ? placement.before : placement.after;
    const neighbour = name === request.item ? null : this.ports.rows.item(request, name);
    if (neighbour === null) throw new TriptychError('NEIGHBOUR_NOT_FOUND', `${name} is not in the list`, { item: name });
    const beyond = this.#neighbourBeyond(request, neighbour, isBefore ? 'before' : 'after');
    const position = isBefore
      ? positionBetween(beyond ?? '', neighbour.position, reading, dot)
      : positionBetween(neighbour.position, beyond, reading, dot);
    if (position === null) throw new TriptychError('POSITION_EXHAUSTED', `no position is left next to ${name}`, { item: name });
    return position;
  }

  #neighbourBeyond(request: PrepareRequest, neighbour: Item, direction: 'before' | 'after'): string | null {
    let at = this.ports.rows.neighbour(request, neighbour, direction);
    if (at?.item === request.item) at = this.ports.rows.neighbour(request, at, direction);
    return at?.position ?? null;
  }
}

/**
 * Returns whether a write must first read its item at a quorum, so that it supersedes the existing versions and gets a later
 * timestamp. This applies to LINEARIZABLE writes and to tables where an add overwrites the value. Without the read, an
 * acknowledged write could lose to an earlier write from a node whose clock is ahead (F20).
 */
export const readsItemFirst = ({ level, schema }: ResolvedRequest): boolean =>
  level === 'LINEARIZABLE' || schema.siblings === 'latest';

export const listFull = ({ maxItemsPerRow: max }: TableSchema): TriptychError =>
  new TriptychError('LIST_FULL', `a list holds at most ${max} items`, { max });

/**
 * Returns the item's latest `versions`, and as `held` also those that the read `found`. The coordinator may have dropped some of
 * those since, but that change may never become durable (F4, F25). Hides the versions that a removal with `writtenBeforeMs` must
 * keep.
 */
function affectedBy({ operation, writtenBeforeMs }: PrepareRequest, versions: readonly LiveDelta[], found: readonly LiveDelta[]) {
  if (operation.kind === 'remove' && writtenBeforeMs !== undefined) {
    const old = versions.filter(({ hlc }) => physicalMs(hlc) < writtenBeforeMs);
    return { versions: old, held: old };
  }
  const dropped = found.filter(({ dot }) => !versions.some((version) => sameDot(version.dot, dot)));
  return { versions, held: dropped.length === 0 ? versions : [...versions, ...dropped] };
}

function resultOf(delta: Delta, before: ShownItem | null): Item | null {
  const { version } = delta;
  if (version === null || version.facet === 'update') return null;
  if (version.facet === 'place') return { ...asItem(before!), position: version.position };
  return { item: delta.item, position: version.position, value: version.value, writtenAtMs: physicalMs(delta.hlc) };
}
