/** Bugs in the erasure of users. The rules are those of docs/internals/erasure.md. */
import type { Mutant } from './mutant.js';

const ERASE_SPEC = 'libs/privacy/src/erase-user.spec.ts';
const MIGRATION_SPEC = 'libs/privacy/src/during-migration.spec.ts';
const BACKUP_SPEC = 'libs/backup/src/restore/backup-erasures.spec.ts';
const SEEDS = 'test/mutants/erasure-seeds.ts';

export const ERASURE_MUTANTS: readonly Mutant[] = [
  {
    name: 'record-after-the-clear',
    breaks: 'an erasure is recorded before anything is removed',
    file: 'libs/privacy/src/erase-user.ts',
    find: '      record(ports, erasure, context).pipe(\n        concatMap(() => clear$),',
    replace: '      clear$.pipe(\n        concatMap(() => record(ports, erasure, context)),',
    foundBy: ERASE_SPEC,
  },
  {
    name: 'erase-skips-a-table',
    breaks: "an erasure clears all of the user's rows",
    file: 'libs/privacy/src/list-registry.ts',
    find: '...BUILT_IN_LIST_TABLES.map(',
    replace: '...BUILT_IN_LIST_TABLES.slice(0, -1).map(',
    foundBy: SEEDS,
  },
  {
    name: 'list-not-registered',
    breaks: 'a declared list is registered before its first write',
    file: 'libs/privacy/src/list-registry.ts',
    find: 'return name !== null && !this.#registered.has(name);',
    replace: 'return false;',
    foundBy: ERASE_SPEC,
  },
  {
    name: 'sweep-at-quorum',
    breaks: 'an erasure stays open until all replicas have been swept',
    file: 'libs/privacy/src/sweep.ts',
    find: "erasure, 'ALL', context)",
    replace: "erasure, 'QUORUM', context)",
    foundBy: ERASE_SPEC,
  },
  {
    name: 'sweep-removes-nothing',
    breaks: 'a sweep finishes an interrupted erasure',
    file: 'libs/privacy/src/sweep.ts',
    find: 'writtenAtMs < erasure.erasedAtMs',
    replace: 'writtenAtMs < 0',
    foundBy: SEEDS,
  },
  {
    name: 'sweep-removes-new-version',
    breaks: 'a sweep keeps a new version of an old item',
    file: 'libs/store/src/node/replication/delta-preparation.ts',
    find: 'physicalMs(hlc) < writtenBeforeMs',
    replace: 'hlc >= 0',
    foundBy: ERASE_SPEC,
  },
  {
    name: 'sweep-skips-the-standby',
    breaks: 'a sweep covers both stores of a migration',
    file: 'libs/privacy/src/user-stores.ts',
    find: '[migration.sides.old.store, migration.sides.new.store]',
    replace: '[store]',
    foundBy: MIGRATION_SPEC,
  },
  {
    name: 'import-leaves-erasure-open',
    breaks: 'an add with its own date closes the erasure first',
    file: 'libs/privacy/src/guarded-store.ts',
    find: 'concatMap(() => closeErasure(stores.store, erasure, next)),',
    replace: '',
    foundBy: ERASE_SPEC,
  },
  {
    name: 'retry-after-erasure',
    breaks: 'a retry token from before an erasure is rejected',
    file: 'libs/privacy/src/guarded-store.ts',
    find: 'erasedAtMs === null || beganMs >',
    replace: 'erasedAtMs !== 0 || beganMs >',
    foundBy: ERASE_SPEC,
  },
  {
    name: 'restore-ignores-records',
    breaks: 'a restore leaves out erased users',
    file: 'libs/privacy/src/erased-in-backup.ts',
    find: 'yield { key, removeBeforeMs };',
    replace: 'yield { key };',
    foundBy: SEEDS,
  },
  {
    name: 'restore-drops-records',
    breaks: 'a restored cluster keeps the erasure records',
    file: 'libs/privacy/src/erased-in-backup.ts',
    find: 'unrecorded.push({ user, erasedAtMs })',
    replace: 'unrecorded.length = 0',
    foundBy: SEEDS,
  },
  {
    name: 'restore-drops-new-data',
    breaks: 'a restore keeps what was written after a closed erasure',
    file: 'libs/privacy/src/erased-in-backup.ts',
    find: 'return openMs;',
    replace: 'return erasedAtMs;',
    foundBy: BACKUP_SPEC,
  },
  {
    name: 'undo-ignores-erasure',
    breaks: '--undo-removals does not undo an erasure',
    file: 'libs/privacy/src/erased-in-backup.ts',
    find: 'user === null || this.cutoffOf(user) === 0',
    replace: 'user === null || this.cutoffOf(user) >= 0',
    foundBy: BACKUP_SPEC,
  },
];
