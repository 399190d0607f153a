/**
 * The executable model of conditional writes (node/conditions/README.md). Three replicas decide the decrees of one lane with the real
 * Paxos functions. Any message may arrive at any later step, or never. A replica may be exchanged for an empty one, which stands for
 * both a lost disk and a membership change. Each rule can be switched off, and some history must then break a guarantee.
 */
import { expect, it } from 'vitest';
import { nodeId } from '@app/contracts';
import { SeededRandom } from '@app/time';
import { accept, NO_VOTE, promise, Proposal, type Vote } from '../membership/epoch-vote.js';
import { mergeVotes } from './decree-vote.js';

const HISTORY_COUNT = Number(process.env['MODEL_HISTORIES'] ?? 1_500);
const STEP_COUNT = 150;
const NAMES = ['a', 'b', 'c'].map(nodeId);
const RULES = [
  '[F50] only a chosen delta is committed',
  '[F50] a proposer adopts an accepted delta',
  '[F51] a write contends for the first missing decree',
  '[F52] a row rejects the ballots of its decrees',
  '[F53] a sync copies the open votes',
  '[F9] a replica abstains until it has synced',
  '[F18] a ballot ends before the sync',
  '[F54] acceptors finish their open decrees',
] as const;
type Rule = (typeof RULES)[number];

interface Write {
  readonly decree: number;
  /** The decrees in the state on which the condition was checked. */
  readonly basis: readonly number[];
}

interface Replica {
  /** The index of the write of each decree. */
  readonly row: Map<number, number>;
  readonly votes: Map<number, Vote>;
  isSynced: boolean;
}

const newReplica = (isSynced: boolean): Replica => ({ row: new Map(), votes: new Map(), isSynced });

class History {
  problem: string | null = null;
  readonly #replicas = NAMES.map(() => newReplica(true));
  readonly #writes: Write[] = [];
  readonly #committed = new Map<number, number>();
  readonly #inFlight: (() => void)[] = [];
  #epoch = 0;
  #round = 0;

  constructor(
    private readonly random: SeededRandom,
    private readonly ignored: Rule | null,
  ) {}

  step(): void {
    const chance = this.random.below(100);
    if (chance < 8) this.#begin();
    else if (chance < 10) this.#finish(this.random.pick(this.#replicas));
    else if (chance < 13) this.#exchangeOrSync();
    else if (this.#inFlight.length > 0) {
      // Recent messages are preferred, so that old ones arrive very late.
      const at = this.#inFlight.length - 1 - this.random.below(Math.min(this.#inFlight.length, chance < 75 ? 3 : Infinity));
      const [deliver] = this.#inFlight.splice(at, 1);
      if (this.random.below(10) > 0) deliver!();
    }
  }

  /** Loses every message in flight, and lets the healthy replicas settle what is open. */
  settle(): void {
    this.#inFlight.length = 0;
    if (this.#replicas.some(({ isSynced }) => !isSynced)) this.#exchangeOrSync();
    for (const replica of this.#replicas)
      for (let left = replica.votes.size; left > 0; left--) {
        for (const other of this.#replicas) this.#copyRow(other, replica);
        this.#finish(replica);
        while (this.#inFlight.length > 0) this.#inFlight.shift()!();
      }
    if (this.#replicas.some(({ votes }) => votes.size > 0)) this.problem ??= 'an abandoned write can still take effect';
  }

  #follows(rule: Rule): boolean {
    return rule !== this.ignored;
  }

  /** A quorum read repairs the row. Further deltas can arrive before the coordinator looks at it. */
  #begin(): void {
    const synced = this.#replicas.filter(({ isSynced }) => isSynced);
    const own = this.random.pick(synced);
    const other = this.random.pick(synced.filter((replica) => replica !== own));
    this.#copyRow(other, own);
    this.#copyRow(own, other);
    this.#inFlight.push(() => {
      const basis = [...own.row.keys()];
      let decree = this.#follows(RULES[2]) ? 1 : Math.max(0, ...basis) + 1;
      while (own.row.has(decree)) decree++;
      this.#propose({ decree, basis });
    });
  }

  #finish({ votes }: Replica): void {
    const [decree] = votes.keys();
    // An empty delta has no condition.
    if (decree !== undefined && this.#follows(RULES[7]))
      this.#propose({ decree, basis: Array.from({ length: decree }, (_, at) => at) });
  }

  #propose(write: Write): void {
    const { decree } = write;
    const own = Uint8Array.of(this.#writes.push(write) - 1);
    const ballot = { round: ++this.#round, attempt: '' };
    const proposal = new Proposal(ballot, [NAMES], own);
    const epoch = this.#epoch;
    const askAll = (cast: (vote: Vote) => Vote | null, onVote: (at: number, vote: Vote) => void): void =>
      NAMES.forEach((_, at) =>
        this.#inFlight.push(() => {
          const replica = this.#replicas[at]!;
          if (epoch !== this.#epoch && this.#follows(RULES[6])) return;
          if (!replica.isSynced && this.#follows(RULES[5])) return;
          if (replica.row.has(decree) && this.#follows(RULES[3])) return;
          const vote = cast(replica.votes.get(decree) ?? NO_VOTE);
          if (vote === null) return;
          replica.votes.set(decree, vote);
          onVote(at, vote);
        }),
      );
    let value: Uint8Array | null = null;
    let isCommitted = false;
    const onAccepted = (at: number): void => {
      const isChosen = proposal.accepted(NAMES[at]!) === 'majority';
      if (isCommitted || (!isChosen && this.#follows(RULES[0]))) return;
      isCommitted = true;
      NAMES.forEach((_, to) => this.#inFlight.push(() => this.#apply(this.#replicas[to]!, decree, value![0]!)));
    };
    askAll(
      (vote) => promise(vote, ballot),
      (at, { accepted }) => {
        if (value !== null || proposal.promised(NAMES[at]!, accepted) !== 'majority') return;
        value = this.#follows(RULES[1]) ? proposal.choice : own;
        askAll((vote) => accept(vote, ballot, value!), onAccepted);
      },
    );
  }

  #exchangeOrSync(): void {
    const target = this.#replicas.find(({ isSynced }) => !isSynced);
    if (target === undefined) return void (this.#replicas[this.random.below(3)] = newReplica(false));
    this.#epoch++;
    for (const source of this.#replicas.filter(({ isSynced }) => isSynced)) {
      for (const [decree, vote] of this.#follows(RULES[4]) ? source.votes : [])
        if (!target.row.has(decree)) target.votes.set(decree, mergeVotes(target.votes.get(decree) ?? NO_VOTE, vote));
      this.#copyRow(source, target);
    }
    target.isSynced = true;
  }

  #copyRow(from: Replica, to: Replica): void {
    for (const [decree, index] of from.row) this.#apply(to, decree, index);
  }

  #apply({ row, votes }: Replica, decree: number, index: number): void {
    if ((this.#committed.get(decree) ?? index) !== index) this.problem ??= 'two writes have the same decree';
    for (let earlier = 1; earlier < decree; earlier++)
      if (!this.#writes[index]!.basis.includes(earlier)) this.problem ??= 'a condition has missed an earlier write';
    this.#committed.set(decree, index);
    row.set(decree, index);
    votes.delete(decree);
  }
}

function firstProblem(ignored: Rule | null, historyCount: number): string | null {
  for (let seed = 1; seed <= historyCount; seed++) {
    const history = new History(new SeededRandom(seed), ignored);
    for (let step = 0; step < STEP_COUNT; step++) history.step();
    history.settle();
    if (history.problem !== null) return `seed ${seed}: ${history.problem}`;
  }
  return null;
}

it('conditional writes keep their guarantees in every history', () => expect(firstProblem(null, HISTORY_COUNT)).toBeNull());

it.each(RULES)('some history needs the rule: %s', (rule) => expect(firstProblem(rule, 20_000)).not.toBeNull());
