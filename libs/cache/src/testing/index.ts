export { type SimCaches, simCaches, type SimMemcached } from './sim-memcached.js';
