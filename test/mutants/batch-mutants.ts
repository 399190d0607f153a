/** Bugs in batches and clears. */
import { COORDINATOR, PREPARATION, type Mutant } from './mutant.js';

const WRITE_BATCH = 'libs/store-client/src/write-batch.ts';
const CLEAR = 'libs/store-client/src/clear-row.ts';
const SEEN_BATCH = 'libs/store/src/core/causality/seen-batch.ts';
const BATCH_SEEDS = 'test/mutants/batch-seeds.ts';
const BATCHES_SPEC = 'libs/store-client/src/batches.spec.ts';
const CONTRACT = 'libs/store-client/src/list-store-over-cluster.spec.ts';

export const BATCH_MUTANTS: readonly Mutant[] = [
  {
    name: 'batch-retry-prepares-anew',
    breaks: 'a retry of a batch commits the same deltas, so each film remains one operation',
    file: WRITE_BATCH,
    find: 'earlier === undefined ? begin() : resume(earlier)',
    replace: 'begin()',
    foundBy: BATCH_SEEDS,
  },
  {
    name: 'batch-removal-without-repairing-read',
    breaks: 'F4: a batch removes every add acknowledged before it, even one that its coordinator missed',
    file: COORDINATOR,
    find: "terms.level === 'SESSION' ? 'QUORUM' : terms.level, context, readVersions",
    replace: "'ONE', context, readVersions",
    foundBy: BATCH_SEEDS,
  },
  {
    name: 'clear-retry-removes-later-adds',
    breaks: 'F5: every attempt of a clear removes only what the first attempt saw',
    file: CLEAR,
    find: 'delta.supersedes.filter((dot) => removable.has(dot))',
    replace: 'delta.supersedes',
    foundBy: BATCH_SEEDS,
  },
  {
    name: 'clear-retry-takes-a-new-basis',
    breaks: 'F5: a retry of a clear keeps the basis of the first attempt',
    file: CLEAR,
    find: 'state ??= {',
    replace: 'state = {',
    foundBy: CONTRACT,
  },
  {
    name: 'batch-order-lost',
    breaks: 'the adds of a batch are appended in the order given',
    file: PREPARATION,
    find: 'return shown?.position ?? lastPosition(reading, dot);',
    replace: 'return shown?.position ?? lastPosition(reading - 2 * (dot.counter % 5), dot);',
    foundBy: BATCH_SEEDS,
  },
  {
    name: 'batch-not-in-token',
    breaks: 'F19: a session sees its own batch at every level',
    file: SEEN_BATCH,
    find: 'context: seen.context.union(written),',
    replace: 'context: seen.context,',
    foundBy: BATCHES_SPEC,
  },
  {
    name: 'lost-batch-not-in-token',
    breaks: 'F14: a session can override the adds of its batch of unknown outcome',
    file: WRITE_BATCH,
    find: 'seenAfterLostBatch(run.seen, run.unacknowledged, known.basis)',
    replace: 'run.seen',
    foundBy: BATCHES_SPEC,
  },
  {
    name: 'unlisted-removal-undoes-an-add',
    breaks: 'F14: a removal that does not fit in the session token cannot undo a later add of the session',
    file: SEEN_BATCH,
    find: "deltas.every(isCell) ? after : withMarker(after, basis, 'batch')",
    replace: 'after',
    foundBy: BATCHES_SPEC,
  },
  {
    name: 'clear-leaves-a-pending-add',
    breaks: 'F14: a clear overrides the session’s adds of unknown outcome',
    file: CLEAR,
    find: 'from(inParts(unlisted))',
    replace: 'from(inParts(unlisted.slice(0, 0)))',
    foundBy: CONTRACT,
  },
  {
    name: 'clear-misses-a-moved-film',
    breaks: 'a clear removes a film that is moved between two of its pages',
    file: CLEAR,
    find: 'isUndisturbed && isUnmoved(cleared, later, run.seen.context)',
    replace: 'true',
    foundBy: BATCHES_SPEC,
  },
  {
    name: 'clear-reads-one-replica-at-session',
    breaks: 'F4: a clear at SESSION removes what a quorum has',
    file: CLEAR,
    find: "level === undefined || level === 'SESSION' ||",
    replace: 'level === undefined ||',
    foundBy: BATCHES_SPEC,
  },
  {
    name: 'half-a-batch-said-to-have-failed',
    breaks: 'a batch that is reported as not applied has no effect',
    file: 'libs/store-client/src/batch-run.ts',
    find: '          this.isSent = true;\n',
    replace: '',
    foundBy: BATCHES_SPEC,
  },
  {
    name: 'batch-ignores-a-restore',
    breaks: 'a batch whose basis was lost in a restore is prepared again',
    file: WRITE_BATCH,
    find: 'return isLost ? begin() : of(batch);',
    replace: 'return of(batch);',
    foundBy: BATCHES_SPEC,
  },
  {
    name: 'batch-removals-make-no-room',
    breaks: 'the removals of a batch make room for its adds',
    file: 'libs/store/src/node/replication/batch-preparation.ts',
    find: ' + isHeld.slice(add.length).filter(Boolean).length',
    replace: '',
    foundBy: CONTRACT,
  },
];
