/** Called once with the peer's reply, or with null and the error. Never called after the caller has unsubscribed. */
import type { Subscription } from 'rxjs';
import type { CallContext, NodeId, RowKey, TriptychError } from '@app/contracts';
import type { Clock } from '@app/time';
import type { PeerMessage, PeerReply, RowRequestBody } from '../ports/transport.js';
import type { RowStore } from './rows/row-store.js';

export type SettleReply = (reply: PeerReply | null, error?: TriptychError) => void;

export type AskPeer = (to: NodeId, key: RowKey, body: RowRequestBody, context: CallContext, settle: SettleReply) => Subscription;

export type SendToPeer<Message extends PeerMessage = PeerMessage> = (
  to: NodeId,
  message: Message,
  context: CallContext,
  settle: SettleReply,
) => Subscription;

/** Dependencies of any component that exchanges rows with peers. */
export interface RowPeerPorts {
  readonly rows: RowStore;
  readonly clock: Clock;
  readonly ask: AskPeer;
}

/**
 * Creates the call context for a background request, which no client is waiting for.
 * @param name the calling component, as shown in traces
 */
export const backgroundCall = (clock: Clock, name: string, timeoutMs: number): CallContext => ({
  deadlineMs: clock.monotonicMs() + timeoutMs,
  traceId: name,
  priority: 'background',
  principal: { kind: 'service', name },
});
