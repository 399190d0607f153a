/**
 * A read asks only as many replicas as its level needs, the nearest first, and one more for each that fails. A replica that may have
 * forgotten acknowledged writes answers without a vote, because a missing item proves nothing there (row model, F9).
 * Refused: asking all replicas and taking the first answers, which costs N reads instead of R.
 */
import type { NodeId } from '@app/contracts';
import { VoteCount, type QuorumOutcome } from './vote-count.js';

export type ReadAnswer = 'value' | 'no-vote' | 'failed';

export class ReadQuorum extends VoteCount {
  /** The replicas to ask now, so that the quorum is reached if all vote. Marks them as asked. Empty once the quorum is out of reach. */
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

  /** One more replica to ask because another is late; undefined if none is left. */
  hedge(): NodeId | undefined {
    const index = this.states.indexOf('unasked');
    if (index < 0) return undefined;
    this.states[index] = 'pending';
    return this.replicas[index];
  }

  /** Records a reply. If the outcome is still 'waiting', ask the replicas that `toAsk` returns. */
  answer(replica: NodeId, answer: ReadAnswer): QuorumOutcome {
    return this.settle(replica, answer === 'value' ? 'voted' : 'out');
  }
}
