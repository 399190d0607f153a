/**
 * Asks the other hosts whether they can reach the new store nodes. The node that proposes the change may be on the same
 * host or in the same zone, so its own check says nothing about the firewalls between the zones.
 */
import type { RingMember } from '@app/contracts';
import { type ChangeRejection, rejected } from '../../core/membership/membership.js';
import type { AskMember } from './epoch-agreement.js';
import { RESPOND_WITHIN_MS } from './newcomer-check.js';

const ASK_TIMEOUT_MS = RESPOND_WITHIN_MS + 3_000;

/**
 * @param mustVote whether a peer that does not respond, or lacks rows, prevents the change
 * @param settle receives the reason why the change cannot begin, or null if it can
 */
export function checkWithPeers(
  ask: AskMember,
  peers: readonly RingMember[],
  newcomers: readonly RingMember[],
  mustVote: boolean,
  settle: (problem: ChangeRejection | null) => void,
): void {
  if (peers.length === 0) return settle(null);
  let waitingCount = peers.length;
  let problem: ChangeRejection | null = null;
  for (const { node: peer, workerOf } of peers) {
    // The workers of a host share its firewall.
    ask(peer, { kind: 'progress', probe: workerOf === undefined ? newcomers : [] }, ASK_TIMEOUT_MS, (reply) => {
      if (reply === null && mustVote) problem ??= rejected('members-behind', `every node must be up; waiting for ${peer}`);
      if (reply?.kind === 'progress' && !reply.isSynced && mustVote)
        problem ??= rejected('members-behind', `${peer} still has to fetch rows`);
      if (reply?.kind === 'progress' && reply.problem !== undefined)
        problem = rejected('new-node-unreachable', `${peer} reports that ${reply.problem}`);
      if (--waitingCount === 0) settle(problem);
    });
  }
}
