/** Bugs in backups and restores. */
import type { Mutant } from './mutant.js';

const FOUND_BY = 'libs/store/src/node/backup/restore.spec.ts';
const COMPARED = 'libs/store/src/node/backup/working-copy.spec.ts';
/** Simulates seeds that end with a restore, until one has a violation. */
const RESTORED_SEEDS = 'test/simulation/mutants/restored-seeds.ts';

export const BACKUP_MUTANTS: readonly Mutant[] = [
  {
    name: 'missing-segment-passed-over',
    breaks: 'B3: a backup that lacks part of a log is refused',
    file: 'libs/store/src/node/backup/replay-to-mark.ts',
    find: 'if (firstLsn > nextLsn) throw',
    replace: 'if (firstLsn < 0) throw',
    foundBy: FOUND_BY,
  },
  {
    name: 'segment-left-out',
    breaks: 'B1: a chain has every segment from its checkpoint on',
    file: 'libs/store/src/core/backup/copy-plan.ts',
    find: 'firstLsn === chain.throughLsn + 1)',
    replace: 'firstLsn > chain.throughLsn)',
    foundBy: 'libs/store/src/core/backup/copy-plan.spec.ts',
  },
  {
    name: 'gap-copied',
    breaks: 'B1: a log with a gap is not copied',
    file: 'libs/store/src/node/backup/copy-files.ts',
    find: 'firstLsn !== this.#throughLsn + 1',
    replace: 'firstLsn < 0',
    foundBy: FOUND_BY,
  },
  {
    name: 'replayed-past-the-moment',
    breaks: 'B2: nothing that began after the moment is restored',
    file: 'libs/store/src/node/backup/replay-to-mark.ts',
    find: 'if (hasMark || firstLsn',
    replace: 'if (firstLsn',
    foundBy: 'libs/store/src/node/backup/replay-to-mark.spec.ts',
  },
  {
    name: 'moment-in-the-middle-of-a-write',
    breaks: 'B2: where only some replicas have a write at the moment, the others must not undo it',
    file: 'libs/store/src/node/backup/working-copy.ts',
    find: 'if (!coversKnowledge(held === undefined ? EMPTY_HEADER : decodeHeader(held), snapshot))',
    replace: 'if (held === undefined)',
    foundBy: RESTORED_SEEDS,
  },
  {
    name: 'restored-without-contexts',
    breaks: 'B2: what was removed before the moment stays away',
    file: 'libs/store/src/node/backup/row-snapshot.ts',
    find: 'return { snapshot: snapshotOf(header, items), isDamaged: header.isDamaged };',
    replace:
      'return { snapshot: snapshotOf(knowledgeOfIntact([...items.values()].flat()), items), isDamaged: header.isDamaged };',
    foundBy: COMPARED,
  },
  {
    name: 'first-replica-taken-as-the-whole-truth',
    breaks: 'B2: a replica that is behind is completed from the others',
    file: 'libs/store/src/node/backup/working-copy.ts',
    find: 'held !== undefined && isSameRow(held, arriving)',
    replace: 'held !== undefined',
    foundBy: COMPARED,
  },
  {
    name: 'damaged-row-copied',
    breaks: 'F8: the context of a damaged row covers only its intact versions',
    file: 'libs/store/src/node/backup/row-copy.ts',
    find: 'return itemCount === header.itemCount ? copy : null;',
    replace: 'return copy;',
    foundBy: COMPARED,
  },
  {
    name: 'hash-of-the-old-cluster-kept',
    breaks: 'C9: a restored row has the hashes of its new cluster',
    file: 'libs/store/src/node/backup/working-copy.ts',
    find: 'this.#copy(headerKey, copy);',
    replace: 'this.#copy(headerKey, arriving!);',
    foundBy: COMPARED,
  },
  {
    name: 'checkpoint-cut-short-accepted',
    breaks: 'B3: a chain whose checkpoint is cut short is rejected',
    file: 'libs/store/src/node/backup/archived-records.ts',
    find: 'isRead = reading.next().done === true;',
    replace: 'try { isRead = reading.next().done === true; } catch { isRead = true; }',
    foundBy: COMPARED,
  },
  {
    name: 'dot-minted-again-after-a-restore',
    breaks: 'B4: a restored node mints no dot that the lost one had minted after the moment',
    file: 'libs/store/src/node/node-layers.ts',
    find: 'const minter = new DotMinter(random);',
    replace:
      'const minter = new DotMinter({ fraction: () => random.fraction(), bytes: (count) => Buffer.from(view.self.padEnd(count)) });',
    foundBy: RESTORED_SEEDS,
  },
  {
    name: 'lost-basis-ignored',
    breaks: 'B6: a removal that is sent again after a restore is not acknowledged while the film stays',
    file: 'libs/store/store-client/must-start-over.ts',
    find: 'if (!achieved.tokenAhead) return false;',
    replace: 'if (achieved.versions >= 0) return false;',
    foundBy: 'test/simulation/store/repeated-after-restore.spec.ts',
  },
  {
    name: 'mark-after-the-end-of-a-change',
    breaks: 'B8: a mark in a joint epoch counts only if the change had not ended',
    file: 'libs/store/src/node/backup/judge-mark.ts',
    find: "if (latest.phase === 'joint' &&",
    replace: "if (latest.phase === 'unknown' &&",
    foundBy: 'libs/store/src/node/backup/judge-mark.spec.ts',
  },
  {
    name: 'repair-undoes-later-writes',
    breaks: 'B9: a repair from a backup leaves an item alone that was written since',
    file: 'libs/store/src/core/backup/lost-writes.ts',
    find: 'if (!dots.every((dot) => hasSeen(this.backup, dot)))',
    replace: 'if (!dots.some((dot) => hasSeen(this.backup, dot)))',
    foundBy: 'libs/data-tools/backup/restore/restore-lists.spec.ts',
  },
  {
    name: 'clock-of-a-node-trusted',
    breaks: 'B5: a time between two marks is refused if the clock of a node was changed there',
    file: 'libs/store/src/core/backup/time-cut.ts',
    find: 'if (driftMs > TOLERANCE_MS) {',
    replace: 'if (driftMs === Infinity) {',
    foundBy: 'libs/store/src/core/backup/time-cut.spec.ts',
  },
];
