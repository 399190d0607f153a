/** Bugs that let one request or one row harm the others. */
import type { Mutant } from './mutant.js';

const NODE = 'libs/store/src/node';
const ROWS = `${NODE}/rows/row-store.ts`;
const foundBy = `${NODE}/containment.spec.ts`;

export const CONTAINMENT_MUTANTS: readonly Mutant[] = [
  {
    name: 'fault-not-contained',
    breaks: 'a row that throws stops no node',
    file: `${NODE}/containment.ts`,
    find: '    this.#faults++;',
    replace: '    if (error) throw error;',
    foundBy,
  },
  {
    name: 'request-quarantines-its-row',
    breaks: 'a request that throws does not take the row from other readers',
    file: ROWS,
    find: ' && !this.#isProcessable(key)',
    replace: '',
    foundBy,
    test: 'fails alone',
  },
  {
    name: 'skipped-row-votes',
    breaks: 'F9: a row that a sync has skipped has no vote',
    file: `${NODE}/repair/slot-pull.ts`,
    find: 'rows.withholdVote(key)',
    replace: 'true',
    foundBy,
  },
  {
    name: 'quarantined-row-votes-after-a-restart',
    breaks: 'F9: a quarantined row that a sync has skipped is durably marked',
    file: ROWS,
    find: 'this.engine.write([mark], () => {});',
    replace: '',
    foundBy,
    test: 'old disk',
  },
  {
    name: 'quarantined-row-blocks-its-slot',
    breaks: 'a rebuild ends without a row that cannot be processed',
    file: `${NODE}/repair/row-pulls.ts`,
    find: 'this.#pulled(isContained(error));',
    replace: 'this.#pulled(false);',
    foundBy,
  },
];
