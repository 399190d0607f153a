/** Sends one request to one peer. `settle` is called once, with the reply or with null and the error, and never after unsubscribing. */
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

/** For work on rows that a node shares with its peers. */
export interface RowPeerPorts {
  readonly rows: RowStore;
  readonly clock: Clock;
  readonly ask: AskPeer;
}

/** The context of a request that a mechanism makes by itself, and not for a client. @param name of the mechanism, for traces */
export const backgroundCall = (clock: Clock, name: string, timeoutMs: number): CallContext => ({
  deadlineMs: clock.monotonicMs() + timeoutMs,
  traceId: name,
  priority: 'background',
  principal: { kind: 'service', name },
});
