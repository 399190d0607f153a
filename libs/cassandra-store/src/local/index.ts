/** Runs Apache Cassandra on this machine: for a first look, drills and tests. */
export { findJava, hasMaven } from './java.js';
export { CASSANDRA_VERSION, fetchedJars, jarsDirectory } from './jars.js';
export { addressOf, DATACENTER, type LocalNode } from './node-settings.js';
export { prepareNode } from './prepare-node.js';
