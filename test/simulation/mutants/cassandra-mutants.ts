import type { Mutant } from './mutant.js';

const STORE = 'libs/engines/cassandra-store';
const SPEC = `${STORE}/plan-update.spec.ts`;

export const CASSANDRA_MUTANTS: readonly Mutant[] = [
  {
    name: 'cassandra-update-takes-current-time',
    breaks: 'F26: an update applies only to the value that it read',
    file: `${STORE}/plan-update.ts`,
    find: 'Math.max(generationOf(found), overrides)',
    replace: 'stamp',
    foundBy: SPEC,
    test: 'does not apply to a newer value',
  },
  {
    name: 'cassandra-creation-shares-keys',
    breaks: 'the later write of a field wins over a creation',
    file: `${STORE}/item-columns.ts`,
    find: "role === 'create' ? 'c' : 'u'",
    replace: "'u'",
    foundBy: SPEC,
    test: 'a late creation',
  },
  {
    name: 'cassandra-move-rewrites-value',
    breaks: 'a move keeps a concurrent update',
    file: `${STORE}/plan-write.ts`,
    find: ' && inputs.hasFields',
    replace: ' && false',
    foundBy: SPEC,
    test: 'keeps a concurrent update',
  },
  {
    name: 'cassandra-refresh-without-fallback',
    breaks: 'a refresh keeps its whole item through an eviction',
    file: `${STORE}/plan-update.ts`,
    find: 'keeps = refreshAtMs !== undefined ||',
    replace: 'keeps =',
    foundBy: SPEC,
    test: 'keep their whole item',
  },
  {
    name: 'cassandra-eviction-takes-current-time',
    breaks: 'a refresh wins over a concurrent eviction',
    file: `${STORE}/evict-items.ts`,
    find: "{ kind: 'remove', item, stamp }",
    replace: "{ kind: 'remove', item }",
    foundBy: SPEC,
    test: 'keep their whole item',
  },
  {
    name: 'cassandra-eviction-trusts-stamps',
    breaks: 'an eviction removes only what its read showed',
    file: `${STORE}/evict-items.ts`,
    find: 'found.writtenAtMs === shown?.writtenAtMs',
    replace: 'shown !== undefined',
    foundBy: SPEC,
    test: 'spares a delayed refresh',
  },
];
