/** Bugs in the tokens of rows with many actors. */
import type { Mutant } from './mutant.js';

const ABRIDGED = 'libs/store/src/core/causality/abridged-context.ts';
const READS = 'libs/store/src/node/replication/reads.ts';
const SPEC = 'libs/store/store-client/aged-rows.spec.ts';
const COMPARISON = 'test/costs/aged-sessions.spec.ts';

export const AGED_ROW_MUTANTS: readonly Mutant[] = [
  {
    name: 'long-context-unconfirmed',
    breaks: 'F19: a read below a quorum confirms a long context with a quorum',
    file: READS,
    find: '!isBelowQuorum || ',
    replace: 'true || ',
    foundBy: COMPARISON,
  },
  {
    name: 'weak-write-joins-long-context',
    breaks: 'F19: a write below a quorum is recorded apart from a long context',
    file: ABRIDGED,
    find: 'seen.isOnQuorum && isLong(seen.context)',
    replace: 'false',
    foundBy: COMPARISON,
  },
  {
    name: 'lone-state-taken-for-quorum',
    breaks: 'F19: a state that one replica served is not on a quorum',
    file: READS,
    find: 'use(isConfirmed(answer.row) ?',
    replace: 'use(true ?',
    foundBy: SPEC,
    test: 'only an unreachable replica has',
  },
  {
    name: 'fingerprint-is-a-count',
    breaks: 'F19: a replica recognizes a fingerprint by its hash',
    file: ABRIDGED,
    find: ' && context.hash === this.hash',
    replace: '',
    foundBy: SPEC,
    test: 'as many operations',
  },
  {
    name: 'fingerprint-hides-own-writes',
    breaks: 'F19: a session needs its later writes besides the fingerprint',
    file: READS,
    find: 'known.union(fingerprint!.listed)',
    replace: 'known',
    foundBy: SPEC,
    test: 'reads its own write',
  },
  {
    name: 'fingerprint-without-anchor',
    breaks: 'F19: a fingerprint is void once its context has been discarded',
    file: ABRIDGED,
    find: ' || !context.has(marker.dot)',
    replace: '',
    foundBy: SPEC,
    test: 'has discarded',
  },
  {
    name: 'abridged-stream-goes-back',
    breaks: 'F19: a replica that does not recognize an event id reads at a quorum before it sends the row',
    file: 'libs/store/src/node/rows/row-watch.ts',
    find: 'watch.seen === null && !isCaughtUp',
    replace: 'false',
    foundBy: SPEC,
    test: 'does not go back on a replica that is behind',
  },
  {
    name: 'long-basis-omitted',
    breaks: 'F29: a retry token keeps a basis, however many actors its row has',
    file: 'libs/store/store-client/write-item.ts',
    find: 'withShortBasis(pending)',
    replace: 'pending',
    foundBy: SPEC,
    test: 'does not bring back a removed item',
  },
];
