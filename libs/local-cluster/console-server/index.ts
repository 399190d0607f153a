/** The server of the web console and the TV page. */
export { ConsoleRegions, type SupervisedRegion } from './console-regions.js';
export { type Console, openConsole } from './console.js';
export { openReadOnlyConsole } from './read-only-console.js';
