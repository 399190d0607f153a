/** Bugs in the event stream of a row. */
import { ROW_DRAFTS, type Mutant } from './mutant.js';

const WATCH = 'libs/store/src/node/rows/row-watch.ts';
const WATCH_SPEC = 'libs/store/src/node/rows/row-watch.spec.ts';
const WHOLE_ROW_SPEC = 'libs/store/src/node/rows/whole-row.spec.ts';
const CHANGES = 'libs/store/src/core/row/row-changes.ts';
const CHANGES_SPEC = 'libs/store/src/core/row/row-changes.spec.ts';

export const WATCH_MUTANTS: readonly Mutant[] = [
  {
    name: 'event-before-durable',
    breaks: 'E2: a replica reports a change only when it has it on disk',
    file: ROW_DRAFTS,
    find: '      this.engine.write(batch, settled, ',
    replace: '      onDurable?.();\n      this.onDurable(key, before, header, gains);\n      this.engine.write(batch, settled, ',
    foundBy: WATCH_SPEC,
  },
  {
    name: 'resume-skips-one',
    breaks: 'E3: a subscriber that resumes receives every change that it missed',
    file: CHANGES,
    find: 'missing.toSorted((a, b) => a.hlc - b.hlc)',
    replace: 'missing.toSorted((a, b) => a.hlc - b.hlc).slice(missing.length > 1 ? 1 : 0)',
    foundBy: CHANGES_SPEC,
  },
  {
    name: 'forgotten-operations-taken-for-none',
    breaks: 'E4: if a missed operation is no longer known, the subscriber receives the whole row',
    file: 'libs/store/src/node/rows/row-differences.ts',
    find: 'if (!deltas.every((delta) => delta !== undefined)) return null;',
    replace: 'if (deltas.every((delta) => delta === undefined)) return deltas.length > 0 ? [] : null;',
    foundBy: WATCH_SPEC,
  },
  {
    name: 'old-news-from-a-replica-behind',
    breaks: 'E5: a replica that lacks what a subscriber has seen sends it nothing',
    file: WATCH,
    find: 'if (!context.covers(watch.seen))',
    replace: 'if (false)',
    foundBy: WATCH_SPEC,
  },
  {
    name: 'listener-waits-for-what-is-lost',
    breaks: 'E6: if a quorum lacks what a subscriber has seen, the stream starts over',
    file: WATCH,
    find: "if (error.code !== 'STORE_SESSION_AHEAD') return watch.subscriber.error(error);\n          watch.seen = null;",
    replace: "if (error.code !== 'STORE_SESSION_AHEAD') return watch.subscriber.error(error);",
    foundBy: WATCH_SPEC,
  },
  {
    name: 'lone-replica-goes-on-telling',
    breaks: 'E7: a replica that cannot reach a quorum ends the stream',
    file: 'libs/store/src/node/rows/watch-refusal.ts',
    find: 'if (alive >= needed) return null;',
    replace: 'if (alive >= 0) return null;',
    foundBy: WATCH_SPEC,
  },
  {
    name: 'invisible-operation-told',
    breaks: 'E1: an operation without a visible effect causes no event',
    file: CHANGES,
    find: 'if (!seen.has(dot) || wasSupersededBefore(dot)) continue;',
    replace: 'if (!seen.has(dot)) continue;',
    foundBy: CHANGES_SPEC,
  },
  {
    name: 'listeners-served-in-one-piece',
    breaks: 'E11: each iteration of the event loop sends some items',
    file: 'libs/store/src/node/rows/due-watches.ts',
    find: 'itemsLeft <= 0 || ',
    replace: '',
    foundBy: WHOLE_ROW_SPEC,
  },
  {
    name: 'row-of-several-states',
    breaks: 'E11: a row is sent in parts of one state',
    file: 'libs/store/src/node/rows/whole-row.ts',
    find: 'if (context !== this.context) this.#beginAgain(context);',
    replace: '',
    foundBy: WHOLE_ROW_SPEC,
  },
  {
    name: 'silent-replica-kept',
    breaks: 'a subscriber leaves a silent replica within two seconds',
    file: 'libs/store/store-client/watch-run.ts',
    find: 'else this.#giveUp(null);',
    replace: 'else wait(policy.silenceMs);',
    foundBy: 'libs/store/store-client/watch-run.spec.ts',
  },
];
