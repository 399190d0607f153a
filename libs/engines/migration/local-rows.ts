/** Rows that are specific to one store, and are never copied to the other. */
import { isProgressRow, type RowKey } from '@app/contracts';
import { REPORTS } from './gateway-reports.js';

/** Holds the store's random id as an item. */
export const STORE_ROW: RowKey = { table: 'catalog', row: 'store' };

/** Holds each gateway's key ids, which gateways use to compare their secret files. */
export const KEY_IDS_ROW: RowKey = { table: 'catalog', row: 'gateway-keys' };

export const isCopied = ({ table, row }: RowKey): boolean =>
  !isProgressRow({ table, row }) && ![REPORTS, STORE_ROW, KEY_IDS_ROW].some((own) => own.table === table && own.row === row);
