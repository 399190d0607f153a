/** What a store node must be told about the films. This file is an entry point, so that a node does not load the catalog. */
import { SYSTEM_TABLE, type SystemRows } from '@app/contracts';

export const FILM_SYSTEM_ROWS: readonly SystemRows[] = [
  // The catalog (catalog-rows.ts). Its editor limits its size.
  {
    table: SYSTEM_TABLE,
    row: /^(?:films(?:\.\d+)?|film-stamps|top-rated|loaded|genre\..+)$/,
    rights: ['read'],
    isAdmittedAtReserve: true,
  },
];
