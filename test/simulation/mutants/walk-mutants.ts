/** Bugs in walking a node's table. */
import type { Mutant } from './mutant.js';

const JOURNALS = 'libs/store/src/node/rows/change-journals.ts';
const WALKER = 'libs/store/src/node/walk/table-walker.ts';
const SPEC = 'libs/store/src/node/walk/table-walker.spec.ts';

export const WALK_MUTANTS: readonly Mutant[] = [
  {
    name: 'journal-read-before-its-scan',
    breaks: 'F43: a reply reports every change that its digests show',
    file: JOURNALS,
    find: 'const entries = entriesOf(journal, before.hasGap ? { ...scanned, cursor: before.cursor } : scanned);',
    replace: 'const entries = { ...before, hasGap: false };',
    foundBy: SPEC,
    test: '[F43]',
  },
  {
    name: 'gap-ends-after-its-scan',
    breaks: 'F42: after a gap, the cursor precedes the changes that the scan has missed',
    file: JOURNALS,
    find: 'cursor: before.cursor }',
    replace: 'cursor: entriesOf(journal, scanned).cursor }',
    foundBy: SPEC,
    test: '[F42]',
  },
  {
    name: 'walk-outside-the-scheduler',
    breaks: 'N4: every walk runs in slices',
    file: WALKER,
    find: 'delayMs === undefined ? scheduler.run(kind, step)',
    replace: 'delayMs === undefined ? (step(), () => {})',
    foundBy: SPEC,
    test: 'no message makes a node walk',
  },
];
