/**
 * A read-only node misses every write, so its SESSION reads would stay stale. Before such a read, the node requests the other
 * replicas' digests. If a quorum of those replicas agrees on a different state, the read fails over to one of them. Otherwise the
 * node serves the read itself.
 *
 * Reading at QUORUM instead would fail on any difference, because this node cannot be repaired. That is too strict when a second
 * replica is down or has a full disk. The difference may then come from a failed write, and no other replica could serve the read
 * either.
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

/** Maximum wait for digests. It is short because a zone that has just been cut off must still respond in time. */
const WAIT_MS = 100;

/**
 * Calls `settle` once, possibly synchronously, and never after cancellation. Waits for at most half of the remaining time.
 * @param quorum number of replicas that must agree in each replica set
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
