/**
 * The part of an update's PREPARE that follows the read (row model, F26, F27 and F30). It uses only what the read found, because the
 * delta carries the fields of earlier updates, and must not spread a write that no other replica has taken.
 */
import { checkUpdate, TriptychError, type FieldChange, type PrepareRequest } from '@app/contracts';
import { sameDot } from '../../core/causality/dot.js';
import { lastPendingUpdate } from '../../core/causality/seen-updates.js';
import { asItem, hasSeen, showItem } from '../../core/row/causal-map.js';
import { encodeDelta, isUpdate, type LiveDelta } from '../../core/row/delta.js';
import { awaitedWith, cellOf, fieldsAfter } from '../../core/row/field-updates.js';
import { namesOf } from '../../core/row/row-names.js';
import { withAbsentAdds, type PendingWrites } from '../../core/row/superseded-dots.js';
import { VALUE_MAX_BYTES } from '../../core/row/table-schema.js';
import { rowDamaged } from '../rows/row-records.js';
import type { DeltaPreparationPorts, FoundItem, PreparedWrite } from './delta-preparation.js';
import type { Terms } from './request-terms.js';

/** @throws TriptychError ITEM_NOT_FOUND, REQUEST_INVALID, STORE_VALUE_TOO_LARGE, STORE_ROW_DAMAGED */
export function prepareUpdate(
  { rows, minter, hlc, clock }: DeltaPreparationPorts,
  request: PrepareRequest,
  changes: readonly FieldChange[],
  { schema, seen }: Terms,
  uncertain: PendingWrites,
  { versions, row }: FoundItem,
): PreparedWrite {
  const { item } = request;
  const key = namesOf(request);
  const header = rows.latestHeader(key);
  if (header.isDamaged) throw rowDamaged(request);
  const shown = showItem(versions, schema.siblings);
  if (shown === null) throw new TriptychError('ITEM_NOT_FOUND', `${item} is not in the list`, { item });
  checkUpdate(shown.value, changes);

  const earlier = Math.max(...versions.map((each) => each.hlc), lastPendingUpdate(seen.pending), uncertain.delta?.hlc ?? 0);
  const stamp = {
    dot: minter.mint(key, header.context),
    hlc: Math.max(hlc.next(clock.wallMs()), Math.min(earlier + 1, Number.MAX_SAFE_INTEGER)),
  };
  const pending = withAbsentAdds(uncertain, seen, item, row).dots.filter((dot) => !hasSeen(row, dot));
  // The updates of another cell must stay, because a replica that is behind may still show that cell.
  const replaced = versions.filter(isUpdate).filter((update) => sameDot(cellOf(update), shown.cell.dot));
  const awaited = awaitedWith(shown.cell.dot, versions, (dot) => hasSeen(row, dot));
  const fields = fieldsAfter(replaced, changes, [shown.cell.dot, ...pending, ...awaited], stamp);
  const supersedes = replaced.map(({ dot }) => dot);
  const delta: LiveDelta = { item, ...stamp, supersedes, version: { facet: 'update', fields } };
  if (encodeDelta(delta).length > VALUE_MAX_BYTES)
    throw new TriptychError('STORE_VALUE_TOO_LARGE', `too many fields of ${item} have been updated: set its whole value`);
  return { delta, item: asItem(showItem([...versions, delta], schema.siblings)!) };
}
