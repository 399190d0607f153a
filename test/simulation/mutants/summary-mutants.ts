/** Bugs in how the Merkle tree and the item counts are kept across restarts. */
import { SEEDS, type Mutant } from './mutant.js';

const SUMMARY = 'libs/store/src/node/summary/row-summary.ts';
const SUMMARY_SPEC = 'libs/store/src/node/summary/row-summary.spec.ts';

export const SUMMARY_MUTANTS: readonly Mutant[] = [
  {
    name: 'stale-stored-tree',
    breaks: 'A7: the stored tree includes the leaves that had to be recomputed',
    file: 'libs/store/src/node/repair/row-tree.ts',
    find: '    this.#refresh();\n    return this.#tree;',
    replace: '    return this.#tree;',
    foundBy: 'libs/store/src/node/repair/row-tree.spec.ts',
  },
  {
    name: 'stale-stored-counts',
    breaks: 'A7: counts that damage has made inexact are not stored',
    file: SUMMARY,
    find: 'this.#countedAtDamage === this.#damageCount ? this.#counts : null',
    replace: 'this.#counts',
    foundBy: SUMMARY_SPEC,
  },
  {
    name: 'stored-counts-of-another-item',
    breaks: 'A7: each stored count belongs to its replica set and item',
    file: 'libs/store/src/node/summary/item-tally.ts',
    find: 'writer.varint(this.#counts[entry * this.width + i]!)',
    replace: 'writer.varint(this.#counts[i]!)',
    foundBy: SEEDS,
  },
  {
    name: 'summary-misses-the-last-writes',
    breaks: 'A7: writes that complete during a stop are in the stored summary',
    file: SUMMARY,
    find: '    const { leaf } = namesOf(key);\n',
    replace: '    if (this.#isStopped) return;\n    const { leaf } = namesOf(key);\n',
    foundBy: SUMMARY_SPEC,
  },
  {
    name: 'summary-hides-a-damaged-row',
    breaks: 'A7: nothing is stored while a row is damaged',
    file: SUMMARY,
    find: '    if (this.ports.damagedRows().length > 0) return null;\n',
    replace: '',
    foundBy: SUMMARY_SPEC,
  },
  {
    name: 'unfinished-tree-stored',
    breaks: 'A7: nothing is stored before the first scan has ended',
    file: SUMMARY,
    find: '    if (!this.tree.isReady) return null;\n',
    replace: '',
    foundBy: SUMMARY_SPEC,
  },
  {
    name: 'stop-note-of-any-run',
    breaks: 'A7: only the note that the clean-stop marker names is used',
    file: 'libs/store/src/node/storage/stop-note.ts',
    find: '    if (checksum === null) return null;\n',
    replace: '    if (checksum === null) return disk.read(STOP_NOTE_FILE);\n',
    foundBy: SUMMARY_SPEC,
  },
  {
    name: 'counts-of-another-ring-loaded',
    breaks: 'A7: stored counts are used only for the same replica sets',
    file: 'libs/store/src/node/summary/stored-summary.ts',
    find: '[division.name, self, ...tables]',
    replace: '[self, ...tables]',
    foundBy: 'libs/store/src/node/summary/stored-summary.spec.ts',
  },
  {
    name: 'stored-summary-never-verified',
    breaks: 'A8: an error in a stored summary does not outlive restarts',
    file: SUMMARY,
    find: 'settings.verifyAfterMs : 0',
    replace: 'Infinity : 0',
    foundBy: SUMMARY_SPEC,
  },
];
