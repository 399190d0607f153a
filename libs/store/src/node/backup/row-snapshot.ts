/** Turns the archived records of a row into a snapshot that a replica can merge. */
import { TriptychError, type RowKey } from '@app/contracts';
import { CausalContext } from '../../core/causality/causal-context.js';
import { unseal } from '../../core/codec/log-record.js';
import { knowledgeOfIntact, NOTHING_KNOWN, type RowKnowledge, type RowSnapshot } from '../../core/row/causal-map.js';
import { isCell, type LiveDelta } from '../../core/row/delta.js';
import type { RowItems } from '../../core/row/inline-items.js';
import type { OrderedTable } from '../../ports/ordered-table.js';
import { isCorruption, RowRecords, type RecordReader } from '../rows/row-records.js';
import type { SealedRecord } from './archived-records.js';

/**
 * For a damaged row, returns the intact versions and a context that covers only what those versions prove (row model, F8).
 * @param sealed all records of the row, in key order
 */
export function snapshotOfRecords(key: RowKey, sealed: readonly SealedRecord[]): { snapshot: RowSnapshot; isDamaged: boolean } {
  const reader = readerOf({
    get: (wanted) => sealed.find((record) => Buffer.compare(record.key, wanted) === 0)?.value,
    scan({ start, end }, visit) {
      for (const record of sealed) {
        if (Buffer.compare(record.key, end) >= 0) return;
        if (Buffer.compare(record.key, start) >= 0 && visit(record.key, record.value) === false) return;
      }
    },
  });
  // The sibling rule is irrelevant here, because all concurrent versions are merged.
  const records = new RowRecords(
    reader,
    () => 'latest',
    () => undefined,
  );
  try {
    const header = records.header(key);
    const items = records.items(key);
    const itemCount = [...items.values()].filter((versions) => versions.some(isCell)).length;
    if (itemCount !== header.itemCount) throw new TriptychError('STORE_RECORD_CORRUPT', 'items are missing');
    return { snapshot: snapshotOf(header, items), isDamaged: header.isDamaged };
  } catch (error) {
    if (!isCorruption(error)) throw error;
    const { items } = records.salvage(key);
    return { snapshot: snapshotOf(knowledgeOfIntact([...items.values()].flat()), items), isDamaged: true };
  }
}

function snapshotOf({ context, voided }: RowKnowledge, items: RowItems): RowSnapshot {
  const versions: LiveDelta[] = [...items.values()].flat();
  return { base: NOTHING_KNOWN, context, voided, live: CausalContext.of(versions.map(({ dot }) => dot)), versions };
}

/** Reads a bare table as the storage engine would, verifying each record's checksum. */
export function readerOf(table: Pick<OrderedTable, 'get' | 'scan'>): RecordReader {
  return {
    get(key) {
      const sealed = table.get(key);
      if (sealed === undefined) return undefined;
      const value = unseal(key, sealed);
      if (value === null) throw new TriptychError('STORE_RECORD_CORRUPT', 'a record fails its checksum');
      return Buffer.from(value);
    },
    scan: (range, visit) => table.scan(range, (key, sealed) => visit(key, unseal(key, sealed))),
  };
}
