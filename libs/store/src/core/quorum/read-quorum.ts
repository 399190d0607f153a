/**
 * A read queries only as many replicas as its level requires, nearest first, plus one more for each that fails. It therefore
 * normally costs R replica reads instead of N. If a replica may have lost acknowledged writes, its response does not count as a
 * vote, because the absence of an item on that replica proves nothing (row model, F9).
 */
import type { NodeId } from '@app/contracts';
import { VoteCount, type QuorumOutcome } from './vote-count.js';

export type ReadAnswer = 'value' | 'no-vote' | 'failed';

export class ReadQuorum extends VoteCount {
  /** Returns the additional replicas to query to reach a quorum, and marks them pending. Empty if the quorum is unreachable. */
  toAsk(): NodeId[] {
    const asking: NodeId[] = [];
    if (this.outcome !== 'waiting') return asking;
    const { replicas, states } = this;
    for (const set of this.sets) {
      let enough = 0;
      for (let i = 0; i < replicas.length; i++)
        if ((states[i] === 'voted' || states[i] === 'pending') && set.includes(replicas[i]!)) enough++;
      for (let i = 0; i < replicas.length && enough < this.required; i++) {
        if (states[i] !== 'unasked' || !set.includes(replicas[i]!)) continue;
        states[i] = 'pending';
        asking.push(replicas[i]!);
        enough++;
      }
    }
    return asking;
  }

  /** Returns one more replica to query because another is slow, or undefined if none is left. */
  hedge(): NodeId | undefined {
    const index = this.states.indexOf('unasked');
    if (index < 0) return undefined;
    this.states[index] = 'pending';
    return this.replicas[index];
  }

  /** Records a reply. If the outcome is still 'waiting', query the replicas that `toAsk` returns. */
  answer(replica: NodeId, answer: ReadAnswer): QuorumOutcome {
    return this.settle(replica, answer === 'value' ? 'voted' : 'out');
  }
}
