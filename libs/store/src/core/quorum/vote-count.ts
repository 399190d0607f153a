/**
 * Counts the votes of a row's replicas for a read or write. Only a response counts as a vote. A verdict of the failure detector
 * never does.
 */
import { assert, InvariantViolation, type NodeId } from '@app/contracts';

/**
 * 'unreachable' means that too few replicas are left for a quorum, so the coordinator can fail without waiting for its deadline.
 */
export type QuorumOutcome = 'waiting' | 'satisfied' | 'unreachable';

/** 'out': not expected to vote. */
export type ReplicaState = 'unasked' | 'pending' | 'voted' | 'out';

export const NOBODY: ReadonlySet<NodeId> = new Set();

export class VoteCount {
  protected readonly states: ReplicaState[] = [];
  #votes = 0;
  #alive = 0;

  /**
   * @param replicas distinct nodes
   * @param required at least 1
   * @param down replicas that are neither contacted nor counted as alive
   * @param sets groups of replicas that each need `required` votes. During a membership change these are the old and the new
   *   replicas, which may overlap (F18).
   */
  constructor(
    readonly replicas: readonly NodeId[],
    readonly required: number,
    down: ReadonlySet<NodeId>,
    protected readonly sets: readonly (readonly NodeId[])[] = [replicas],
  ) {
    assert(required >= 1, 'a quorum needs at least one vote');
    for (const replica of replicas) this.states.push(down.has(replica) ? 'out' : 'unasked');
    this.#count();
  }

  get outcome(): QuorumOutcome {
    if (this.#votes >= this.required) return 'satisfied';
    return this.#alive >= this.required ? 'waiting' : 'unreachable';
  }

  /** The number of votes in the set that has the fewest. */
  get votes(): number {
    return this.#votes;
  }

  /**
   * The number of replicas that have voted or may still vote, in the set that has the fewest. This number is reported if a quorum
   * is unreachable.
   */
  get alive(): number {
    return this.#alive;
  }

  get voters(): NodeId[] {
    return this.replicas.filter((_, i) => this.states[i] === 'voted');
  }

  /** Records a replica's result. A vote is final, and counts even if it arrives after that replica was marked as failed. */
  protected settle(replica: NodeId, state: 'voted' | 'out'): QuorumOutcome {
    const index = this.replicas.indexOf(replica);
    if (index < 0) throw new InvariantViolation(`${replica} is not a replica of the row`);
    if (this.states[index] !== 'voted') this.states[index] = state;
    this.#count();
    return this.outcome;
  }

  #count(): void {
    this.#votes = this.#alive = this.replicas.length;
    for (const set of this.sets) {
      let votes = 0;
      let alive = 0;
      for (let i = 0; i < this.replicas.length; i++) {
        if (this.states[i] === 'out' || !set.includes(this.replicas[i]!)) continue;
        alive++;
        if (this.states[i] === 'voted') votes++;
      }
      this.#votes = Math.min(this.#votes, votes);
      this.#alive = Math.min(this.#alive, alive);
    }
  }
}
