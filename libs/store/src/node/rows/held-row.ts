/**
 * Describes one replica's copy of a row: its items, their versions, what each version superseded, and the causal context. This is
 * a diagnostic view that shows why two replicas differ. The store itself does not use it.
 */
import { withFields, type ContextInterval, type HeldItem, type HeldRow, type HeldVersion, type RowKey } from '@app/contracts';
import type { CausalContext } from '../../core/causality/causal-context.js';
import { dotText } from '../../core/causality/dot.js';
import { physicalMs } from '../../core/causality/hybrid-logical-clock.js';
import type { LiveDelta, Version } from '../../core/row/delta.js';
import type { RowStore } from './row-store.js';

const ITEMS_MAX = 200;

/**
 * @param hasVote whether the row's slot is synced on this node
 * @throws STORE_ROW_DAMAGED if the read finds damage
 */
export function heldRow(rows: RowStore, key: RowKey, hasVote: boolean): HeldRow {
  const header = rows.header(key);
  return {
    digest: Buffer.from(rows.digest(key)).toString('hex'),
    vote: hasVote && !header.isDamaged,
    damaged: header.isDamaged,
    itemCount: header.itemCount,
    context: intervalsOf(header.context),
    void: intervalsOf(header.voided),
    items: header.isDamaged ? [] : itemsOf(rows, key),
  };
}

const intervalsOf = (context: CausalContext): ContextInterval[] => [...context.intervals()];

const itemsOf = (rows: RowStore, key: RowKey): HeldItem[] =>
  rows
    .page(key, ITEMS_MAX)
    .items.map(({ item, position }) => ({ item, position, versions: rows.versions(key, item).map(versionOf) }));

function versionOf(delta: LiveDelta): HeldVersion {
  return {
    facet: delta.version.facet,
    dot: dotText(delta.dot),
    atMs: physicalMs(delta.hlc),
    superseded: delta.supersedes.map(dotText),
    value: textOf(delta.version),
  };
}

function textOf(version: Version): string | null {
  if (version.facet === 'update') return version.fields.map(({ name, json }) => `${name}: ${json ?? 'deleted'}`).join(', ');
  if (version.facet === 'place') return null;
  return Buffer.from(version.creation ? withFields(version.value, version.creation.fields) : version.value).toString();
}
