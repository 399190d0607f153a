export { importLists } from './import-lists.js';
export { SOURCE_OPTIONS, SOURCE_USAGE } from './sources/open-source.js';
export { quoted, SourceError } from './sources/source-error.js';
