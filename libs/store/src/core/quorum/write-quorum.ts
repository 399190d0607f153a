/**
 * A write is sent to all replicas in parallel, and is acknowledged once it is durable on as many replicas as its level requires.
 * The level determines when to respond, never how many copies to write. If a replica ultimately fails to store the write, the
 * sender keeps a hint, which delivers the write later.
 *
 * A replica that cannot vote in reads can still acknowledge writes, because it does retain new data (row model, F9). Hints do not
 * count towards a level (F17). The exception is a sloppy quorum: there, another node (a stand-in) holds the write for a replica,
 * and counts in its place.
 */
import type { NodeId } from '@app/contracts';
import { VoteCount, type QuorumOutcome } from './vote-count.js';

/** 'failed' includes a replica that rejected the write or did not respond. */
export type WriteAnswer = 'stored' | 'failed';

export class WriteQuorum extends VoteCount {
  /** The replicas for which a stand-in holds the write. Allocated on first use. */
  #stoodInFor: Set<NodeId> | null = null;

  /**
   * Returns the replicas to send the write to: all that are not known to be down. Returns none if the quorum is unreachable, so
   * that the rejected write has no effect.
   */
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
