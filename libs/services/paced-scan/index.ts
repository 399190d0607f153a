/** The one way to page through a table from outside a store node. */
export { pacedScan, type ScanPage, scanPage } from './paced-scan.js';
