/**
 * A node that cannot write misses every change, so its SESSION reads would stay old. Before such a read it asks the other replicas for their
 * digests. If a quorum of them agrees on another state, any of those can answer, and the client is sent on. Otherwise the node answers itself.
 *
 * Refused: reading at QUORUM. That fails on any difference, since this node cannot be repaired. With a second replica down or full, the
 * difference may be a write that failed, and then no other replica can answer either.
 */
import { Subscription } from 'rxjs';
import type { CallContext, NodeId, RowKey } from '@app/contracts';
import type { Cancel } from '@app/time';
import { sameBytes } from '../../core/row/row-header.js';
import type { RowPeerPorts } from '../ask-peer.js';
import type { RowPlacement } from '../membership/cluster-view.js';
import type { FailureDetector } from '../membership/failure-detector.js';

export interface StaleCopyPorts extends RowPeerPorts {
  readonly detector: Pick<FailureDetector, 'isDown'>;
}

/** The longest wait for digests, ms. A zone that was just cut off must still answer in time. */
const WAIT_MS = 100;

/**
 * Calls `settle` once, possibly before it returns, and never after it is cancelled. Waits for at most half of the time that is left.
 * @param quorum replicas that must agree, in each set of the placement
 */
export function checkStaleCopy(
  ports: StaleCopyPorts,
  key: RowKey,
  { sets, others }: RowPlacement,
  quorum: number,
  context: CallContext,
  settle: (isStale: boolean) => void,
): Cancel {
  const { rows, clock, detector } = ports;
  const isQuorum = (nodes: readonly NodeId[]): boolean =>
    sets.every((set) => set.filter((node) => nodes.includes(node)).length >= quorum);
  const up = others.filter((node) => !detector.isDown(node));
  if (!isQuorum(up)) {
    settle(false);
    return () => {};
  }
  const own = rows.digest(key);
  const digests = new Map<NodeId, Uint8Array>();
  const waiting = new Subscription(
    clock.after(Math.min(WAIT_MS, (context.deadlineMs - clock.monotonicMs()) / 2), () => end(false)),
  );
  const end = (isStale: boolean): void => {
    if (waiting.closed) return;
    waiting.unsubscribe();
    settle(isStale);
  };
  let left = up.length;
  for (const node of up) {
    const asked = ports.ask(node, key, { kind: 'digest' }, context, (reply) => {
      if (reply?.kind === 'digest' && reply.vote) {
        digests.set(node, reply.digest);
        const agreeing = [...digests].filter(([, digest]) => sameBytes(digest, reply.digest)).map(([voter]) => voter);
        if (isQuorum(agreeing)) return end(!sameBytes(reply.digest, own));
      }
      if (--left === 0) end(false);
    });
    waiting.add(asked);
  }
  return () => waiting.unsubscribe();
}
