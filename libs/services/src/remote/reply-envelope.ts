/**
 * The wire format of replies: `{ reply }` for a value, and `{ failure }` for a write of unknown outcome. The second form is
 * needed because wire errors cannot carry the `pending` and `seen` that the caller needs to resume the write. All other failures
 * are sent as wire errors, with code, message and details (wire-error.ts). Causes and stack traces stay on the server.
 */
import { ERRORS, type ErrorCode, type ErrorDetails, TriptychError } from '@app/contracts';
import { type PendingBatch, type PendingWrite, UncertainBatch, UncertainWrite, type WriteFailure } from '@app/list-store';

interface WireFailure {
  readonly code: string;
  readonly message: string;
  readonly details: ErrorDetails;
  readonly pending: PendingWrite | PendingBatch;
  /** Null if the write was not part of a session. */
  readonly seen: Uint8Array | null;
}

export type ReplyEnvelope = { readonly reply: unknown } | { readonly failure: WireFailure };

/** Wraps a write of unknown outcome. Returns null for failures that can be sent as a wire error. */
export function envelopeOfFailure(error: unknown): ReplyEnvelope | null {
  const { pending, seen } = error as Partial<WriteFailure>;
  if (!(error instanceof TriptychError) || pending === undefined) return null;
  const { code, message, details } = error;
  return { failure: { code, message, details, pending, seen: seen ?? null } };
}

/** Returns whether a value has the exact form of an envelope. */
export function isEnvelope(received: unknown): boolean {
  if (typeof received !== 'object' || received === null) return false;
  const { failure } = received as { readonly failure?: Partial<WireFailure> | null };
  return ('reply' in received || failure?.pending !== undefined) && Object.keys(received).length === 1;
}

/**
 * Returns the reply in an envelope.
 * @throws TriptychError the enclosed failure, or WIRE_PROTOCOL if the value is not an envelope
 */
export function openEnvelope(received: unknown): unknown {
  const envelope = received as { readonly reply?: unknown; readonly failure?: WireFailure } | null;
  if (typeof envelope === 'object' && envelope !== null) {
    if (envelope.failure !== undefined) throw failureOf(envelope.failure);
    if ('reply' in envelope) return envelope.reply;
  }
  throw new TriptychError('WIRE_PROTOCOL', 'the peer sent an invalid reply');
}

/** A code that only a newer peer knows becomes STORE_WRITE_UNCERTAIN. */
function failureOf({ code, message, details, pending, seen }: WireFailure): UncertainWrite | UncertainBatch {
  const isKnown = Object.hasOwn(ERRORS, code) && ERRORS[code as ErrorCode].applied === 'unknown';
  const known = (isKnown ? code : 'STORE_WRITE_UNCERTAIN') as UncertainWrite['code'] &
    ('STORE_WRITE_UNCERTAIN' | 'DEADLINE_EXCEEDED');
  const shown = isKnown ? details : { ...details, peerCode: code };
  return 'requestHash' in pending
    ? new UncertainBatch(known, message, shown, pending, seen ?? undefined)
    : new UncertainWrite(known, message, shown, pending, seen ?? undefined);
}
