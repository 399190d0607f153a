/** Import this library only with `await import(...)`: it is a separate bundle, which processes without Cassandra never load. */
export { openCqlSession } from './driver.js';
