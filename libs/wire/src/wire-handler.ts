import type { CallContext, TriptychError } from '@app/contracts';
import type { Observable } from 'rxjs';
import type { Demand } from './credit.js';
import type { Peer } from './handshake.js';
import type { PatternCalls } from './wire-calls.js';

/**
 * Answers a call. The Observable is subscribed once, and unsubscribed when the caller leaves for any reason. Emitted values are encoded at
 * once and may be changed afterwards. Bytes in the payload are views of a receive buffer: copy what you keep.
 */
export type WireHandler<Value = unknown> = (
  payload: unknown,
  context: CallContext,
  peer: Peer,
  demand: Demand,
) => Observable<Value>;

/** A handler, and how its values become payloads: msgpack, or bytes that `encode` makes for the version that the connection speaks. */
export interface HandlerEntry {
  readonly handler: WireHandler;
  readonly encode: (value: unknown, version: number) => unknown;
  readonly calls: PatternCalls;
}

/** What an operator should know about. An unexpected failure of a handler is reported only here; the caller sees INTERNAL. */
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
  /** Its name and role are `?` if it sent no greeting. */
  readonly peer: Peer;
  /** Present if the TLS or wire handshake failed, whichever end rejected the other. */
  readonly isHandshakeFailure?: true;
}
