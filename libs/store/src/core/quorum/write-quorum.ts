/**
 * A write is sent to all replicas in parallel, and is acknowledged once it is durable on as many as its level requires. The level
 * determines when to respond, never how many copies to write. A hint is kept for each replica that ultimately fails to store it.
 *
 * A replica that cannot vote in reads can still acknowledge writes, because it does retain new data (row model, F9). Hints never
 * count towards a level (F17), except in a sloppy quorum, where a stand-in that holds the write counts in place of the replica.
 */
import type { NodeId } from '@app/contracts';
import { VoteCount, type QuorumOutcome } from './vote-count.js';

/** 'failed' includes a replica that rejected the write or did not respond. */
export type WriteAnswer = 'stored' | 'failed';

export class WriteQuorum extends VoteCount {
  /** The replicas for which a stand-in holds the write. Allocated on first use. */
  #stoodInFor: Set<NodeId> | null = null;

  /** Returns the replicas not known to be down, or none if the quorum is unreachable, so a rejected write has no effect. */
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
