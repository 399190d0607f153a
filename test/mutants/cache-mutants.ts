/** Planted bugs in the cache: at least one for each race that its rules prevent. */
import type { Mutant } from './mutant.js';

const ZONES = 'libs/cache/src/zoned-cache.spec.ts';
const LISTS = 'libs/cassandra-store/src/list-cache.spec.ts';
const LIST_CACHE = 'libs/cassandra-store/src/list-cache.ts';
const CACHED_METHOD = 'libs/services/src/client/cached-method.ts';
const SERVICES = 'libs/services/src/client/cached-method.spec.ts';

export const CACHE_MUTANTS: readonly Mutant[] = [
  {
    name: 'a fill ignores its lease',
    breaks: 'Cache: a value that was read before a write is not stored after it',
    file: 'libs/cache/src/leases.ts',
    find: '${setCommand(key, entry, ttlSeconds)} C${cas}',
    replace: '${setCommand(key, entry, ttlSeconds)}',
    foundBy: ZONES,
  },
  {
    name: 'a lease outlives its connection',
    breaks: 'Cache: a lease from before a restart fills nothing',
    file: 'libs/cache/src/topology.ts',
    find: '!isQuarantined) return { zone, connection: node.connection };',
    replace: '!isQuarantined) return { zone, get connection() { return node.connection; } };',
    foundBy: ZONES,
  },
  {
    name: 'a fetch after a write joins an earlier call',
    breaks: 'Cache: a process reads its own deletes',
    file: 'libs/cache/src/cache-app.ts',
    find: '    this.#flights.delete(key);\n',
    replace: '',
    foundBy: ZONES,
  },
  {
    name: 'a value from another zone is copied back',
    breaks: 'Cache: a fallback read does not renew a value',
    file: 'libs/cache/src/read-through.ts',
    find: 'else release(this.terms.key, leases);',
    replace: 'else fill(of(value), this.terms, [], leases).subscribe();',
    foundBy: ZONES,
  },
  {
    name: 'a node is read as soon as it returns',
    breaks: 'Cache: a node that missed writes serves no reads during its quarantine',
    file: 'libs/cache/src/cache-node.ts',
    find: 'this.recoveredAtMs = this.ports.clock.monotonicMs();',
    replace: '',
    foundBy: ZONES,
  },
  {
    name: 'every process calls the source',
    breaks: 'Cache: concurrent misses make one call per zone',
    file: 'libs/cache/src/read-through.ts',
    find: 'isLeasedToAnother(miss) ?',
    replace: 'false ?',
    foundBy: ZONES,
  },
  {
    name: 'a public cached call runs as its first caller',
    breaks: 'Cache: a shared reply does not depend on a principal',
    file: CACHED_METHOD,
    find: 'deadlineMs, principal };',
    replace: 'deadlineMs };',
    foundBy: SERVICES,
  },
  {
    name: 'a private key omits the principal',
    breaks: 'Cache: a principal never gets the reply of another',
    file: CACHED_METHOD,
    find: '[callerOf(context), experiments]',
    replace: '[experiments]',
    foundBy: SERVICES,
  },
  {
    name: 'a cached list is used without comparing digests',
    breaks: 'Cache: after a missed invalidation or a fallback, a session never sees an older list',
    file: LIST_CACHE,
    find: 'Buffer.compare(digestOf(entry), digest) === 0',
    replace: 'true',
    foundBy: LISTS,
  },
  {
    name: "the head's stamp serves as the version of a list",
    breaks: 'Cache: a concurrent removal is not undone',
    file: LIST_CACHE,
    find: "hash('sha256', text, 'buffer')",
    replace: "hash('sha256', String(head.stamp), 'buffer')",
    foundBy: LISTS,
  },
  {
    name: 'a lookup in the store keeps the digest',
    breaks: 'Cache: a film that a lookup showed as removed does not return',
    file: LIST_CACHE,
    find: 'map((reply) => served(reply, result)),',
    replace: "map((reply) => served(kind === 'lookup' ? { ...reply, seen: seen! } : reply, result)),",
    foundBy: LISTS,
  },
  {
    name: 'a merge of tokens keeps a digest',
    breaks: 'Cache: parallel reads do not bring back an older list',
    file: 'libs/cassandra-store/src/seen.ts',
    find: ' && Buffer.compare(one, other) === 0',
    replace: '',
    foundBy: LISTS,
  },
  {
    name: 'keys ignore the generation',
    breaks: 'Cache: entries from before a restore can be abandoned',
    file: 'libs/cache/src/cache-app.ts',
    find: 'this.topology.keyPrefix + this.name',
    replace: 'this.name',
    foundBy: LISTS,
  },
];
