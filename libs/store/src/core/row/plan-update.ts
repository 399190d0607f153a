/**
 * Decides the delta of an update or an upsert (row model, F26, F27, F30, and F32 to F34). It uses only what the quorum read found,
 * because the delta carries the fields of earlier updates, and must not spread a write that no other replica has taken.
 *
 * An upsert writes a cell only if it must. Concurrent updates and moves may be based on that cell, so no later upsert can replace it.
 */
import { assert, type FieldChange, KEEP_DATE } from '@app/contracts';
import { distinctDots, isAmong, sameDot, type Dot } from '../causality/dot.js';
import { isRemovalMarker } from '../causality/seen-batch.js';
import type { SeenRow } from '../causality/seen-row.js';
import { lastPendingUpdate } from '../causality/seen-updates.js';
import { hasSeen, type RowKnowledge, type ShownItem } from './causal-map.js';
import { isCreation, isUpdate, type CreationDelta, type Field, type LiveDelta } from './delta.js';
import { awaitedWith, basesOf, cellOf, fieldsAfter, follows, isOnAny } from './field-updates.js';
import { lastPosition } from './position.js';
import { refreshingUpdate, refreshReading } from './refresh.js';
import { followedBy, withAbsentAdds, type PendingWrites } from './superseded-dots.js';

export interface UpdatePlan {
  readonly item: string;
  readonly changes: readonly FieldChange[];
  /** Set for an upsert. */
  readonly defaults: Uint8Array | undefined;
  /** The state that the read found. `shown` may be null only for an upsert. */
  readonly row: RowKnowledge;
  readonly versions: readonly LiveDelta[];
  readonly shown: ShownItem | null;
  readonly seen: SeenRow;
  readonly uncertain: PendingWrites;
  /** A new dot, and a new reading of the coordinator's clock. */
  readonly dot: Dot;
  readonly reading: number;
  /** See `WriteRequest.refreshAtMs`. */
  readonly refreshAtMs?: number | undefined;
}

export function planUpdate({
  item,
  changes,
  defaults,
  row,
  versions,
  shown,
  seen,
  uncertain,
  dot,
  reading,
  refreshAtMs: dateMs,
}: UpdatePlan): LiveDelta {
  const keepsDate = dateMs === KEEP_DATE;
  const refreshAtMs = keepsDate ? undefined : dateMs;
  const isSeen = (write: Dot): boolean => hasSeen(row, write);
  const earlier = Math.max(...versions.map((each) => each.hlc), lastPendingUpdate(seen.pending), uncertain.delta?.hlc ?? 0);
  const stamp = { dot, hlc: Math.max(reading, Math.min(earlier + 1, Number.MAX_SAFE_INTEGER)) };
  if (refreshAtMs !== undefined)
    stamp.hlc = refreshReading(refreshAtMs, versions, uncertain.delta, lastPendingUpdate(seen.pending));
  // Hidden versions and the session's pending updates of other items may have later dates (F56).
  if (keepsDate) stamp.hlc = refreshReading(KEEP_DATE, [], uncertain.delta, shown?.hlc);
  const creations = versions.filter(isCreation);
  const cells = shown === null ? [] : [shown.cell, ...creations].map((cell) => cell.dot);
  const pending = withAbsentAdds(uncertain, seen, item, row).dots.filter((write) => !isSeen(write));
  const awaited = awaitedWith(cells, versions, isSeen);
  const late = [...pending, ...awaited];

  const indirect = uncertain.delta === null ? [] : [...uncertain.delta.supersedes, ...followedBy(uncertain.delta)];
  const markers = seen.pending.map((write) => write.dot).filter(isRemovalMarker);
  const open = [...late, ...indirect.filter((write) => !isSeen(write)), ...markers];
  if (refreshAtMs !== undefined && shown !== null) return refreshingUpdate({ row, versions, shown }, changes, open, stamp);
  if (defaults !== undefined) {
    // Any of these writes may remove the cells that the read found, but not a creation that came after it (F34).
    const isSafe = open.length === 0 || creations.some((creation) => open.every((write) => follows(creation, write)));
    if (shown === null || !isSafe) {
      const creation = { fields: changes, follows: distinctDots([...open, ...cells.slice(0, 1)]) };
      const position = shown?.position ?? lastPosition(reading, dot);
      return { item, ...stamp, supersedes: [], version: { facet: 'cell', position, creation, value: defaults } };
    }
  }
  assert(shown !== null, 'only an upsert creates its item (F26)');
  // The updates of another cell must stay, because a replica that is behind may still show that cell.
  const isShown = isAmong(cells);
  const own = versions.filter(isUpdate).filter((update) => isShown(cellOf(update)) || isOnAny(update, creations));
  // An upsert is never based on a late write, with which its fields could outlive an eviction (F35).
  const replaced = defaults === undefined ? own : own.filter((update) => basesOf(update).every(isSeen));
  const bases = defaults === undefined ? [...cells, ...late] : cells;
  const all = withFewBases(fieldsAfter(replaced, changes, bases, stamp), creations);
  const fields = keepsDate ? withoutEndedBases(all, dot, versions, isSeen) : all;
  return { item, ...stamp, supersedes: replaced.map((update) => update.dot), version: { facet: 'update', fields } };
}

/** Each refresh replaces a creation, so the updates between refreshes would otherwise pass on ever more bases (F56). */
function withoutEndedBases(fields: Field[], own: Dot, versions: readonly LiveDelta[], isSeen: (write: Dot) => boolean): Field[] {
  const isLive = isAmong(versions.map(({ dot }) => dot));
  return fields.map((field) =>
    sameDot(field.dot, own) ? { ...field, bases: field.bases.filter((base) => isLive(base) || !isSeen(base)) } : field,
  );
}

/** About 2 KiB, for all fields of an update together. */
const BASES_MAX = 200;

/** Keeps an item updatable after a crowd has created it at once. A field may then end with a removal that missed some creations. */
function withFewBases(fields: Field[], creations: readonly CreationDelta[]): Field[] {
  if (fields.reduce((count, { bases }) => count + bases.length, 0) <= BASES_MAX) return fields;
  const isSpare = isAmong(creations.filter(({ version }) => version.creation.follows.length === 0).map(({ dot }) => dot));
  return fields.map((field) => {
    const first = field.bases.find(isSpare);
    return { ...field, bases: field.bases.filter((base) => base === first || !isSpare(base)) };
  });
}
