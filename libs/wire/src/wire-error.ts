/**
 * An error on the wire: an array [code, message, details, applied]. A handler's failure that is no TriptychError becomes INTERNAL, so that
 * nothing internal leaks. So does a code of a newer peer, with the original code in the details.
 */
import { ERRORS, TriptychError, type ErrorCode, type ErrorDetails } from '@app/contracts';
import { WIRE_VERSION } from './frame.js';
import { encodeSelfContained, type EncodedPayload } from './payload-codec.js';

/** Codes that processes of version 3 do not know, and the ones that they got for the same cause. */
const CODES_BEFORE_4: Readonly<Partial<Record<ErrorCode, ErrorCode>>> = { STORE_TABLE_UNKNOWN: 'REQUEST_INVALID' };

/** @param version that the connection speaks */
export function encodeError(error: TriptychError, version = WIRE_VERSION): EncodedPayload {
  const code = (version < 4 ? CODES_BEFORE_4[error.code] : undefined) ?? error.code;
  return encodeSelfContained([code, error.message, error.details, error.applied]);
}

/** A handler's failure as its caller may see it. */
export function publicError(error: unknown): TriptychError {
  return error instanceof TriptychError
    ? error
    : new TriptychError('INTERNAL', 'The peer failed unexpectedly; its log has the cause.');
}

/** @param payload decoded output of `encodeError`; anything else gives an INTERNAL error */
export function decodeError(payload: unknown): TriptychError {
  const [code, message, details, applied] = Array.isArray(payload) ? (payload as unknown[]) : [];
  if (typeof code === 'string' && Object.hasOwn(ERRORS, code)) {
    return new TriptychError(code as ErrorCode, textOf(message), detailsOf(details));
  }
  return new TriptychError('INTERNAL', textOf(message), {
    ...detailsOf(details),
    peerCode: textOf(code),
    peerApplied: textOf(applied),
  });
}

/** `String` throws on an object whose `toString` came over the wire. */
const textOf = (part: unknown): string => (typeof part === 'string' ? part : typeof part);

const detailsOf = (details: unknown): ErrorDetails =>
  typeof details === 'object' && details !== null && !Array.isArray(details) ? (details as ErrorDetails) : {};
