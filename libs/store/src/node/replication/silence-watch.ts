/**
 * Detects replicas that fall silent while a request is waiting for them (core/snitch/silence.ts). A partitioned coordinator must
 * fail while its caller still has time to try another zone, and the failure detector is too slow for that (1.5 s).
 *
 * Silence only makes one request stop waiting. No peer is marked down, and a late response still counts, so there is nothing to
 * undo if the replica had only paused. Unlike a shorter timeout, this check keeps waiting for a replica that is merely slow. A
 * request also keeps waiting for a silent replica if the other replicas cannot form a quorum without this node, because the
 * caller then has no alternative coordinator.
 */
import { type NodeId, SILENCE_CHECK_EVERY_MS, SILENCE_FIRST_CHECK_MS } from '@app/contracts';
import { afterNoticing, type Cancel, type Clock } from '@app/time';
import type { FailureDetector } from '../membership/failure-detector.js';

export interface SilenceWatchPorts {
  readonly clock: Clock;
  readonly detector: Pick<FailureDetector, 'isSilent' | 'probeIfQuiet' | 'processStalled'>;
}

/**
 * @param others the row's replicas, excluding this node
 * @param onSilent called on every check for as long as the replica is silent
 */
export function watchSilence(
  { clock, detector }: SilenceWatchPorts,
  others: readonly NodeId[],
  waitedFor: () => readonly NodeId[],
  onSilent: (node: NodeId) => void,
): Cancel {
  let cancel: Cancel = () => {};
  const checkIn = (delayMs: number): void => {
    cancel = afterNoticing(clock, delayMs, (stoodStillMs) => {
      // Schedule the next check first, because a callback may cancel it.
      checkIn(SILENCE_CHECK_EVERY_MS);
      if (stoodStillMs > 0) return detector.processStalled(stoodStillMs);
      for (const node of waitedFor()) {
        detector.probeIfQuiet(node);
        if (detector.isSilent(node, others)) onSilent(node);
      }
    });
  };
  checkIn(SILENCE_FIRST_CHECK_MS);
  return () => cancel();
}
