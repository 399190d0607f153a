/** Rows that never cross regions. Each region has its own run-time settings, so that a mistaken setting affects only one region. */
import type { RowKey } from '@app/contracts';

export const REGIONAL_ROWS: readonly RowKey[] = [{ table: 'catalog', row: 'settings' }];

export const isRegionalRow = (key: RowKey): boolean =>
  REGIONAL_ROWS.some(({ table, row }) => key.table === table && key.row === row);
