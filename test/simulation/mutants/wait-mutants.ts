/** Bugs in the waiting call. The rules are those of "Learning of shared state" in docs/internals/architecture.md. */
import type { Mutant } from './mutant.js';

const CALLS = 'libs/store/src/node/rows/waiting-calls.ts';
const CALLS_SPEC = 'libs/store/src/node/rows/waiting-calls.spec.ts';

export const WAIT_MUTANTS: readonly Mutant[] = [
  {
    name: 'wait-misses-change-between-calls',
    breaks: 'Hints: a call returns at once if a row has changed since the last reply',
    file: CALLS,
    find: ' && request.rows.every(({ digest }, at) => digest === reply.digests[at])',
    replace: '',
    foundBy: CALLS_SPEC,
  },
  {
    name: 'wait-trusts-one-replica',
    breaks: 'Hints: a process polls unless a quorum of the replicas will hint',
    file: 'libs/store/store-client/change-hints.ts',
    find: "reporting(row) >= ring.replicasNeeded('QUORUM')",
    replace: 'reporting(row) >= 1',
    foundBy: 'libs/store/store-client/change-hints.spec.ts',
    test: 'is polled',
  },
  {
    name: 'follower-waits-with-undelivered-owners',
    breaks: 'Hints: only a follower that has delivered everything waits, because a node then reports no lag',
    file: 'libs/services/followers/follower.ts',
    find: ' && part.isCaughtUp',
    replace: '',
    foundBy: 'libs/services/followers/follower.spec.ts',
    test: 'a quiet follower',
  },
];
