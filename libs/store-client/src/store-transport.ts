/**
 * The port through which the client calls store nodes. It is implemented by adapters/wire-store-transport.ts, by
 * testing/scripted-transport.ts and by the simulator.
 */
import type { CallContext, RingMember } from '@app/contracts';
import type { Observable } from 'rxjs';

/** A node's address. For a ring member, it includes the name that the node at that address must have. A seed has no name. */
export type NodeAddress = Pick<RingMember, 'host' | 'port'> & Partial<Pick<RingMember, 'node'>>;

export interface StoreTransport {
  /**
   * Sends one call per subscription, and emits one value or fails. Unsubscribing cancels the call on the node. Fails with the
   * node's error, with WIRE_UNREACHABLE if nothing was sent, or with another wire error, such as WIRE_CONNECTION_LOST or
   * WIRE_DEADLINE, if the request may have arrived.
   */
  call(to: NodeAddress, pattern: string, payload: unknown, context: CallContext): Observable<unknown>;
  /** Whether the node is disconnected and the last connection attempt failed. False before the first attempt. */
  isDown(node: NodeAddress): boolean;
}

export const addressText = ({ host, port }: NodeAddress): string => `${host}:${port}`;
