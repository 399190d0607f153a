/** Imports lists from a file, a Redis server or a Cassandra table, imports a person's own list, and imports and exports the catalog. */
export { CATALOG_FIELDS } from './catalog/catalog-columns.js';
export { type CatalogPorts, exportCatalog, importCatalog, loadSamples, removeFilms } from './catalog/catalog-jobs.js';
export { loadDeclaration } from './declared/value-schema.js';
export { importLists } from './import-lists.js';
export { checkPersonal, importPersonal } from './personal/import-personal.js';
export { PERSONAL_FIELDS } from './personal/personal-columns.js';
export { FIELDS, type NamedColumns } from './sources/columns.js';
export { DAY_ORDERS } from './sources/date-text.js';
export { DIALECT_NAMES } from './sources/dialects.js';
export { checkSource } from './sources/open-source.js';
export { ROUNDINGS } from './sources/stars.js';
