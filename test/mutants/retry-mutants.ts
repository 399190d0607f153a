import type { Mutant } from './mutant.js';

const CHECK = 'libs/store/store-client/removed-since.ts';
const SPEC = 'libs/store/store-client/removed-since.spec.ts';
const SEEDS = 'test/mutants/retry-seeds.ts';
const FIELDS = 'libs/store/src/core/row/field-updates.ts';
const FIELDS_SPEC = 'libs/store/store-client/field-updates.spec.ts';

export const RETRY_MUTANTS: readonly Mutant[] = [
  {
    name: 'retry-brings-item-back',
    breaks: 'F29: the retry of an add is rejected if its item has been removed',
    file: 'libs/store/store-client/write-item.ts',
    find: 'removed.length > 0',
    replace: 'false',
    foundBy: SEEDS,
    test: 'retry-undid-removal',
  },
  {
    name: 'retry-of-batch-brings-item-back',
    breaks: 'F29: the rule applies to each add of a batch',
    file: 'libs/store/store-client/write-batch.ts',
    find: 'removed.includes(one.delta)',
    replace: 'false',
    foundBy: SEEDS,
    test: 'retry-undid-removal',
  },
  {
    name: 'retry-checked-on-one-replica',
    breaks: "F29: the check reads at the write's level",
    file: CHECK,
    find: 'level: readLevelOf(level)',
    replace: "level: 'ONE'",
    foundBy: SPEC,
    test: 'coordinator has missed',
  },
  {
    name: 'retry-rejected-though-overridden',
    breaks: 'F29: a retry that can have no effect succeeds',
    file: CHECK,
    find: 'unseen.has(add.dot)',
    replace: 'true',
    foundBy: SPEC,
    test: 'has overridden it',
  },
  {
    name: 'retry-loses-to-own-removal',
    breaks: "F29: an add still overrides its session's late removal",
    file: CHECK,
    find: 'expected.covers(now.context)',
    replace: 'false',
    foundBy: SPEC,
    test: 'late removal',
  },
  {
    name: 'retry-takes-lag-for-removal',
    breaks: 'F29: an item that has not arrived was not removed',
    file: CHECK,
    find: '!unseen.has(dot)',
    replace: 'true',
    foundBy: SPEC,
    test: 'has not received',
  },
  {
    name: 'retry-takes-leftover-for-item',
    breaks: 'F29: the rule applies only to an add that found its item',
    file: 'libs/store/src/core/causality/seen-row.ts',
    find: 'isAbsent || ',
    replace: '',
    foundBy: SPEC,
    test: 'leftover position',
  },
  {
    name: 'retried-clear-ignores-missing-basis',
    breaks: 'G5: the retry of a clear fetches what its first attempt saw',
    file: 'libs/store/store-client/clear-row.ts',
    find: 'basis.region === undefined',
    replace: 'true',
    foundBy: 'libs/store/store-client/sessions-across-regions.spec.ts',
    test: 'fetches and removes',
  },
  {
    name: 'adds-of-maps-not-recorded',
    breaks: 'G4: a token records the adds to every kind of list',
    file: 'libs/store/src/node/regions/foreign-sessions.ts',
    find: 'adopted({ seen }: Terms): SeenRow {',
    replace:
      "adopted({ seen, schema }: Terms): SeenRow { if (schema.siblings === 'latest') return { ...seen, region: this.tag };",
    foundBy: SEEDS,
    test: 'removed-came-back',
  },
  {
    name: 'late-add-tears-update',
    breaks: 'F30: all fields of an update apply to the same versions',
    file: FIELDS,
    find: '...stamp, bases }',
    replace: '...stamp, bases: fieldsIn(earlier).some((field) => field.name === name) ? bases : [bases[0]] }',
    foundBy: SEEDS,
    test: 'update-torn',
  },
  {
    name: 'late-add-loses-carried-field',
    breaks: 'F30: a field is carried if it wins on any version',
    file: FIELDS,
    find: 'base of field.bases',
    replace: 'base of field.bases.slice(0, 1)',
    foundBy: FIELDS_SPEC,
    test: 'stay whole',
  },
  {
    name: 'late-add-undoes-later-update',
    breaks: 'F30: an update applies to the pending adds of the updates that it read',
    file: 'libs/store/src/node/replication/update-preparation.ts',
    find: ', ...awaited',
    replace: '',
    foundBy: FIELDS_SPEC,
    test: 'between two late adds',
  },
];
