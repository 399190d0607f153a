/**
 * The port through which the client calls store nodes. It is implemented by adapters/wire-store-transport.ts, by
 * testing/scripted-transport.ts and by the simulator.
 */
import type { CallContext, RingMember } from '@app/contracts';
import type { Observable } from 'rxjs';

/** A node's address. For a ring member, `node` is the name that the node at this address must present. A seed has no name. */
export type NodeAddress = Pick<RingMember, 'host' | 'port'> & Partial<Pick<RingMember, 'node'>>;

export interface StoreTransport {
  /**
   * Sends one call per subscription, and emits one value or fails. Unsubscribing cancels the call on the node. The error is one
   * of:
   * - the node's own error;
   * - WIRE_UNREACHABLE, if nothing was sent;
   * - another wire error, such as WIRE_CONNECTION_LOST or WIRE_DEADLINE, if the request may have arrived.
   */
  call(to: NodeAddress, pattern: string, payload: unknown, context: CallContext): Observable<unknown>;
  /** Whether the node is disconnected and the last connection attempt failed. False before the first attempt. */
  isDown(node: NodeAddress): boolean;
}

export const addressText = ({ host, port }: NodeAddress): string => `${host}:${port}`;
