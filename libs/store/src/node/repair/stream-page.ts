/**
 * One page of a slot stream: whole rows as their stored records, in a compressed group like those of a checkpoint
 * (log-record.ts). The frame, the group and each record have a checksum.
 */
import { TriptychError } from '@app/contracts';
import { decodeFrame, decodeGroup, encodeFrame, GroupWriter, unseal } from '../../core/codec/log-record.js';
import { rowOfRecordKey } from '../../core/row/row-keys.js';
import { RowNames } from '../../core/row/row-names.js';
import type { Compressor } from '../../ports/compressor.js';
import { StoredRow, type StoredRecord } from '../rows/stored-row.js';

/** A larger page is rejected before it is decompressed. */
const PAGE_BYTES_MAX = 2 * 1024 * 1024;

/** Reused for every page, because pages are encoded synchronously. */
const group = new GroupWriter();

export function encodePage(rows: readonly StoredRow[], compressor: Compressor): Uint8Array {
  group.open(0, 0);
  for (const { records } of rows) group.add(records);
  const bytes = group.finish();
  return encodeFrame(bytes.length, compressor.compress(bytes));
}

/**
 * @param skip receives each row that fails with an unexpected error
 * @throws TriptychError STORE_RECORD_CORRUPT if any part of the page is missing or damaged
 */
export function decodePage(
  bytes: Uint8Array,
  compressor: Compressor,
  skip?: (key: RowNames, error: unknown) => void,
): StoredRow[] {
  const frame = decodeFrame(bytes, 0);
  if (frame?.byteLength !== bytes.length || frame.groupBytes > PAGE_BYTES_MAX) throw damaged('frame');
  const expanded = compressor.expand(frame.compressed, frame.groupBytes);
  const decoded = expanded === null ? null : decodeGroup(expanded, 0);
  if (decoded?.byteLength !== frame.groupBytes) throw damaged('group');
  const rows: { readonly key: RowNames; readonly records: StoredRecord[] }[] = [];
  for (const { key, value: sealed } of decoded.mutations) {
    const value = sealed === null ? null : unseal(key, sealed);
    const owner = rowOfRecordKey(key);
    if (value === null || owner === null) throw damaged('record');
    const last = rows.at(-1);
    if (last?.key.row === owner.row && last.key.table === owner.table) last.records.push({ key, value });
    else rows.push({ key: new RowNames(owner.table, owner.row), records: [{ key, value }] });
  }
  return rows.flatMap(({ key, records }) => {
    try {
      return new StoredRow(key, records);
    } catch (error) {
      if (skip === undefined || error instanceof TriptychError) throw error;
      skip(key, error);
      return [];
    }
  });
}

const damaged = (part: string): TriptychError =>
  new TriptychError('STORE_RECORD_CORRUPT', `a page of a slot stream has a damaged ${part}`);
