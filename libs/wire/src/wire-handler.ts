import type { CallContext, TriptychError } from '@app/contracts';
import type { Observable } from 'rxjs';
import type { Demand } from './credit.js';
import type { Peer } from './handshake.js';
import type { PatternCalls } from './wire-calls.js';

/**
 * Handles a call. The Observable is subscribed once, and unsubscribed if the call ends for any reason. Emitted values are encoded
 * immediately and can then be modified. Bytes in the payload are views of a receive buffer, so copy any that you keep.
 */
export type WireHandler<Value = unknown> = (
  payload: unknown,
  context: CallContext,
  peer: Peer,
  demand: Demand,
) => Observable<Value>;

/** A handler and the function that converts its values to payloads for the connection's protocol version. */
export interface HandlerEntry {
  readonly handler: WireHandler;
  readonly encode: (value: unknown, version: number) => unknown;
  readonly calls: PatternCalls;
}

/** An event to report to operators. An unexpected handler failure is reported only here; the caller sees INTERNAL. */
export type WireReport =
  | {
      readonly kind: 'handler-failed';
      readonly error: unknown;
      readonly pattern: string;
      readonly traceId: string;
      readonly peer: Peer;
    }
  | ({ readonly kind: 'peer-refused' } & ConnectionEnd)
  | ({ readonly kind: 'connection-lost' } & ConnectionEnd);

interface ConnectionEnd {
  readonly error: TriptychError;
  /** The name and role are `?` if the peer sent no greeting. */
  readonly peer: Peer;
  /** Present if the TLS or wire handshake failed, whichever end rejected the other. */
  readonly isHandshakeFailure?: true;
}
