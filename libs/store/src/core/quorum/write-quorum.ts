/**
 * A write goes to every replica at once, and is acknowledged when as many as its level needs have it on disk. The level decides when to
 * answer, never how many copies to write. Replicas that have not stored it in the end get a hint.
 *
 * A replica without a vote in reads may acknowledge writes, since it does have what it stores from now on (row model, F9). Hints count
 * towards no level (F17), except in a sloppy quorum: there a node that keeps the write for a replica counts in its place.
 */
import type { NodeId } from '@app/contracts';
import { VoteCount, type QuorumOutcome } from './vote-count.js';

/** 'failed' if the replica refused or did not answer, too. */
export type WriteAnswer = 'stored' | 'failed';

export class WriteQuorum extends VoteCount {
  /** Null until there is a stand-in. */
  #stoodInFor: Set<NodeId> | null = null;

  /** All replicas not known to be down. Empty if the quorum is out of reach from the start, so a refused write has no effect. */
  toSend(): NodeId[] {
    if (this.outcome === 'unreachable') return [];
    const sending: NodeId[] = [];
    for (let i = 0; i < this.states.length; i++) {
      if (this.states[i] !== 'unasked') continue;
      this.states[i] = 'pending';
      sending.push(this.replicas[i]!);
    }
    return sending;
  }

  answer(replica: NodeId, answer: WriteAnswer): QuorumOutcome {
    if (answer === 'stored') this.#stoodInFor?.delete(replica);
    return this.settle(replica, answer === 'stored' ? 'voted' : 'out');
  }

  standIn(replica: NodeId): QuorumOutcome {
    if (!this.voters.includes(replica)) (this.#stoodInFor ??= new Set()).add(replica);
    return this.settle(replica, 'voted');
  }

  get isSloppy(): boolean {
    return this.#stoodInFor !== null && this.#stoodInFor.size > 0;
  }

  get stored(): NodeId[] {
    const stoodInFor = this.#stoodInFor;
    return stoodInFor === null ? this.voters : this.voters.filter((replica) => !stoodInFor.has(replica));
  }

  get missing(): NodeId[] {
    const { stored } = this;
    return this.replicas.filter((replica) => !stored.includes(replica));
  }
}
