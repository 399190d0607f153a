/** The part of an update's PREPARE that follows the read. It checks the limits, and plan-update.ts decides the delta. */
import { checkUpdate, TriptychError, type Operation, type PrepareRequest } from '@app/contracts';
import type { Dot } from '../../core/causality/dot.js';
import { asItem, showItem } from '../../core/row/causal-map.js';
import { encodeDelta } from '../../core/row/delta.js';
import { planUpdate } from '../../core/row/plan-update.js';
import { namesOf } from '../../core/row/row-names.js';
import type { PendingWrites } from '../../core/row/superseded-dots.js';
import { VALUE_MAX_BYTES } from '../../core/row/table-schema.js';
import { rowDamaged } from '../rows/row-records.js';
import type { DeltaPreparation, DeltaPreparationPorts, FoundItem, PreparedWrite } from './delta-preparation.js';
import type { ResolvedRequest } from './resolved-request.js';

/** @throws TriptychError ITEM_NOT_FOUND, LIST_FULL, REQUEST_INVALID, STORE_VALUE_TOO_LARGE, STORE_ROW_DAMAGED */
export function prepareUpdate(
  { rows, minter, hlc, clock }: DeltaPreparationPorts,
  room: Pick<DeltaPreparation, 'reserveRoom'>,
  request: PrepareRequest,
  { fields: changes, defaults }: Extract<Operation, { kind: 'update' }>,
  { schema, seen }: ResolvedRequest,
  uncertain: PendingWrites,
  { versions, row }: FoundItem,
): PreparedWrite {
  const { item } = request;
  const key = namesOf(request);
  const header = rows.latestHeader(key);
  if (header.isDamaged) throw rowDamaged(request);
  const shown = showItem(versions, schema.siblings);
  const value = shown?.value ?? defaults;
  if (value === undefined) throw new TriptychError('ITEM_NOT_FOUND', `${item} is not in the list`, { item });
  checkUpdate(value, changes);

  const mint = (): Dot => minter.mint(key, header.context);
  const dot = shown === null ? room.reserveRoom(key, schema, request, mint) : mint();
  const delta = planUpdate({
    item,
    changes,
    defaults,
    row,
    versions,
    shown,
    seen,
    uncertain,
    dot,
    reading: hlc.next(clock.wallMs()),
    refreshAtMs: request.refreshAtMs,
  });
  if (encodeDelta(delta).length > VALUE_MAX_BYTES)
    throw new TriptychError('STORE_VALUE_TOO_LARGE', `too many fields of ${item} have been updated: set its whole value`);
  return { delta, item: asItem(showItem([...versions, delta], schema.siblings)!) };
}
