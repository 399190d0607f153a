/** Bugs in the index of owners. The rules are those of libs/store/src/node/owners/README.md. */
import { type Mutant, ROW_DRAFTS } from './mutant.js';

const LISTS = 'libs/store/src/node/owners/indexed-lists.ts';
const UPKEEP = 'libs/store/src/node/owners/index-upkeep.ts';
const GATHER = 'libs/store/store-client/owner-gather.ts';
const OWNER_SEEDS = 'test/simulation/mutants/owner-seeds.ts';
const INDEX_SPEC = 'libs/store/store-client/owner-index.spec.ts';
const GATHER_SPEC = 'libs/store/store-client/owner-gather.spec.ts';

export const OWNER_MUTANTS: readonly Mutant[] = [
  {
    name: 'streamed-row-is-not-indexed',
    breaks: 'F57: every write of a row maintains its entries',
    file: LISTS,
    find: 'add(latin1Of(record, start, end), 1)',
    replace: '{}',
    foundBy: OWNER_SEEDS,
  },
  {
    name: 'removal-keeps-its-entry',
    breaks: 'F57: an entry is deleted with its item',
    file: LISTS,
    find: 'gain > 0 ? NO_BYTES : null',
    replace: 'NO_BYTES',
    foundBy: OWNER_SEEDS,
  },
  {
    name: 'restore-forgets-indexes',
    breaks: 'F57: a restore rebuilds the index',
    file: 'libs/store/src/node/backup/working-copy.ts',
    find: 'this.#indexes.add(index)',
    replace: 'void index',
    foundBy: 'libs/store/src/node/backup/restore.spec.ts',
    test: 'builds the indexes of the backup',
  },
  {
    name: 'page-passes-shortest-reply',
    breaks: 'F58: a page ends where the shortest unfinished reply does',
    file: GATHER,
    find: 'end === null || !isBefore(end, row)',
    replace: 'row !== null',
    foundBy: GATHER_SPEC,
    test: 'in pages of any size',
  },
  {
    name: 'one-replica-lists-owners',
    breaks: 'F58: the candidates are the union of a quorum',
    file: GATHER,
    find: "ring.replicasNeeded('QUORUM')",
    replace: '1',
    foundBy: OWNER_SEEDS,
  },
  {
    name: 'unsynced-replica-lists-owners',
    breaks: 'F58: only a replica that votes counts',
    file: GATHER,
    find: '.unsynced?.[slot] !== 1',
    replace: '.unsynced?.[slot] !== 2',
    foundBy: GATHER_SPEC,
    test: 'has lost its disk',
  },
  {
    name: 'unfinished-index-responds',
    breaks: 'F59: a replica responds only once its index is complete',
    file: 'libs/store/src/node/owners/list-owners.ts',
    find: "?.phase === 'ready') return;",
    replace: ' !== undefined) return;',
    foundBy: INDEX_SPEC,
    test: 'fails queries until it ends',
  },
  {
    name: 'build-ignores-writes-in-flight',
    breaks: 'F59: a build skips an item whose removal is in flight',
    file: 'libs/store/src/node/owners/index-rows.ts',
    find: '!rows.isBeingRemoved(row, item)',
    replace: 'true',
    foundBy: INDEX_SPEC,
    test: 'whose removal is in flight',
  },
  {
    name: 'damaged-row-gets-no-wildcard',
    breaks: 'F60: a damaged row has a wildcard',
    file: ROW_DRAFTS,
    find: 'header.isDamaged || change.hasLostItems === true',
    replace: 'false',
    foundBy: OWNER_SEEDS,
  },
  {
    name: 'purge-keeps-orphans',
    breaks: 'F60: orphans go before a purge',
    file: UPKEEP,
    find: '(this.#trusted.size === 0 && !isForPurge)',
    replace: 'this.#trusted.size === 0',
    foundBy: INDEX_SPEC,
    test: 'loses its orphans',
  },
  {
    name: 'wildcard-names-its-row',
    breaks: 'F60: a wildcard names no owner',
    file: LISTS,
    find: 'wildcardKey(index, token)',
    replace: "ownerEntryKey(index, '', key)",
    foundBy: INDEX_SPEC,
    test: 'is named by no entry',
  },
  {
    name: 'page-ends-at-wildcard-without-row',
    breaks: 'F60: every row with a wildcard is a candidate',
    file: 'libs/store/src/node/walk/wildcard-rows.ts',
    find: 'if (keys.length > 0 || !page.more) return { keys, damaged, more: page.more };',
    replace: 'return { keys, damaged, more: page.more && keys.length > 0 };',
    foundBy: INDEX_SPEC,
    test: 'wildcards whose rows are gone',
  },
];
