/** Bugs in conditional writes. The rules are those of libs/store/src/node/conditions/README.md. */
import type { Mutant } from './mutant.js';

const AGREEMENT = 'libs/store/src/node/conditions/decree-agreement.ts';
const VOTES = 'libs/store/src/node/conditions/decree-votes.ts';
const WRITES = 'libs/store/src/node/conditions/conditional-writes.ts';
const CONDITION_SEEDS = 'test/simulation/mutants/condition-seeds.ts';
const SPEC = 'libs/store/store-client/conditional-writes.spec.ts';

export const CONDITION_MUTANTS: readonly Mutant[] = [
  {
    name: 'proposer-ignores-accepted-delta',
    breaks: 'F50: a proposer first finishes a delta that was accepted',
    file: AGREEMENT,
    find: 'proposal.choice ?? delta()',
    replace: 'delta()',
    foundBy: CONDITION_SEEDS,
  },
  {
    name: 'loser-is-acknowledged',
    breaks: 'F50: only the chosen delta is acknowledged',
    file: WRITES,
    find: 'sameBytes(chosen, bytes)',
    replace: 'true',
    foundBy: CONDITION_SEEDS,
  },
  {
    name: 'acceptor-breaks-promise',
    breaks: 'F50: an acceptor rejects a ballot below its promise',
    file: VOTES,
    find: 'accept(before, ballot,',
    replace: 'accept(NO_VOTE, ballot,',
    foundBy: CONDITION_SEEDS,
  },
  {
    name: 'row-votes-on-its-decree',
    breaks: 'F52: a row rejects the ballots of a decree that it has',
    file: VOTES,
    find: "if (hasSeen(row, decree)) return answer({ kind: 'elsewhere' });",
    replace: '',
    foundBy: CONDITION_SEEDS,
  },
  {
    name: 'sync-leaves-votes-behind',
    breaks: 'F53: open votes move with their row',
    file: VOTES,
    find: 'if (this.#held.size === 0) return undefined;',
    replace: 'if (this.#held.size >= 0) return undefined;',
    foundBy: SPEC,
    test: '[F53] reaches',
  },
  {
    name: 'acceptor-never-finishes',
    breaks: 'F54: an acceptor finishes an overdue decree',
    file: VOTES,
    find: 'this.ports.onOverdue(held.key, held.decree);',
    replace: '',
    foundBy: SPEC,
    test: '[F54]',
  },
  {
    name: 'abandoned-decree-stays-open',
    breaks: 'F54: an abandoned conditional write keeps the two-second guarantee',
    file: VOTES,
    find: 'const FINISH_AFTER_MS = WRITE_BUDGET.relayAfterMs;\n/** While no quorum is reachable, each attempt to finish a decree costs a disk sync. */\nconst FINISH_AGAIN_MAX_MS = 4_000;',
    replace: 'const [FINISH_AFTER_MS, FINISH_AGAIN_MAX_MS] = [8_000, 8_000];',
    foundBy: 'test/simulation/mutants/abandoned-condition-seeds.ts',
  },
  {
    name: 'damaged-row-votes-on-decree',
    breaks: 'F52: a replica whose row is damaged abstains',
    file: VOTES,
    find: 'row.isDamaged || !mayVote(key)',
    replace: 'false',
    foundBy: SPEC,
    test: 'damaged does not vote',
  },
  {
    name: 'lost-dot-is-not-reused',
    breaks: 'F55: the dot of a delta that has lost is reused',
    file: WRITES,
    find: 'minter.reusing(spare,',
    replace: 'minter.reusing(null,',
    foundBy: SPEC,
    test: '[F55]',
  },
];
