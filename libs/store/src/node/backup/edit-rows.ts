/**
 * Edits the working copy of a backup before it is read or restored. Each edit is an ordinary operation with a new dot (row model,
 * F1). Nodes that were restored separately therefore converge, even if they were given different edits.
 */
import type { NewItem, RowKey } from '@app/contracts';
import { type ActorId, type Dot, sameDot } from '../../core/causality/dot.js';
import { physicalMs, readingAt } from '../../core/causality/hybrid-logical-clock.js';
import { listedWrites } from '../../core/causality/seen-batch.js';
import { decodeSeen, isEncodedSeen } from '../../core/causality/seen-row.js';
import type { Delta } from '../../core/row/delta.js';
import { lastPosition } from '../../core/row/position.js';
import { RowRecords } from '../rows/row-records.js';
import type { WorkingCopy } from './working-copy.js';

const EDITS_PER_ITERATION = 100;

export interface RowEdit {
  readonly key: RowKey;
  /** Removes the versions that are dated before this time, in ms since 1970. */
  readonly removeBeforeMs?: number;
  /** Removes the versions recorded in these `seen` values, like a clear with `within`. */
  readonly removeWithin?: readonly Uint8Array[];
  /** Removes all versions of these items. */
  readonly remove?: readonly string[];
  /** Adds these items, or replaces their values. */
  readonly put?: readonly Required<NewItem>[];
}

/**
 * Yields every few edits.
 * @param actor must never have been used
 * @throws the first write error
 */
export function* editRows(copy: WorkingCopy, edits: Iterable<RowEdit>, actor: ActorId): Generator<void> {
  const records = new RowRecords(
    copy.reader,
    () => 'latest',
    () => undefined,
  );
  const apply = ({ key, removeBeforeMs = 0, removeWithin = [], remove = [], put = [] }: RowEdit): void => {
    const held = records.items(key);
    const limits = removeWithin.filter(isEncodedSeen).map(decodeSeen);
    const isWithin = (dot: Dot): boolean =>
      limits.some((seen) => seen.context.has(dot) || listedWrites(seen).some((write) => sameDot(write.dot, dot)));
    const deltas: Delta[] = [];
    // An earlier edit of the same row has used the first counters.
    const { context } = copy.rows.header(key);
    let counter = 0;
    while (context.has({ actor, counter: counter + 1 })) counter++;
    const nextDot = (): Dot => ({ actor, counter: ++counter });
    for (const [item, versions] of held) {
      const supersedes = versions
        .filter(({ hlc, dot }) => physicalMs(hlc) < removeBeforeMs || isWithin(dot) || remove.includes(item))
        .map(({ dot }) => dot);
      if (supersedes.length > 0) deltas.push({ item, dot: nextDot(), hlc: 0, supersedes, version: null });
    }
    for (const { item, value, writtenAtMs } of put) {
      const [dot, hlc] = [nextDot(), readingAt(writtenAtMs)];
      const supersedes = (held.get(item) ?? []).map((version) => version.dot);
      deltas.push({ item, dot, hlc, supersedes, version: { facet: 'cell', position: lastPosition(hlc, dot), value } });
    }
    if (deltas.length > 0) copy.write((settle) => copy.rows.applyAll(key, deltas, settle));
  };
  let count = 0;
  for (const edit of edits) {
    copy.orSkip(edit.key, () => apply(edit));
    if (++count % EDITS_PER_ITERATION === 0) yield;
  }
}
