/** Imports lists from a file, a Redis server or a Cassandra table. */
export { importLists } from './import-lists.js';
export { FIELDS, type NamedColumns } from './sources/columns.js';
export { DAY_ORDERS } from './sources/date-text.js';
export { checkSource } from './sources/open-source.js';
