/**
 * An error is encoded as [code, message, details, applied], followed by its reason code unless the details already hold it. A
 * handler failure that is not a TriptychError becomes INTERNAL, so that no internals leak.
 * An unknown code from a newer peer also becomes INTERNAL, with the original code in the details.
 */
import { ERRORS, knownReasonCode, TriptychError, type ErrorCode, type ErrorDetails } from '@app/contracts';
import { encodeSelfContained, type EncodedPayload } from './payload-codec.js';

export function encodeError(error: TriptychError): EncodedPayload {
  const { code, message, details, applied, reasonCode } = error;
  const last = reasonCode === undefined || reasonCode === details['reason'] ? [] : [reasonCode];
  return encodeSelfContained([code, message, details, applied, ...last]);
}

/** Converts a handler failure to an error that is safe to show to the caller. */
export function publicError(error: unknown): TriptychError {
  return error instanceof TriptychError
    ? error
    : new TriptychError('INTERNAL', 'The peer failed unexpectedly; its log has the cause.');
}

/** @param payload the decoded output of `encodeError`. Anything else yields an INTERNAL error. */
export function decodeError(payload: unknown): TriptychError {
  const [code, message, details, applied, reasonCode] = Array.isArray(payload) ? (payload as unknown[]) : [];
  if (typeof code === 'string' && Object.hasOwn(ERRORS, code)) {
    return new TriptychError(code as ErrorCode, textOf(message), detailsOf(details), { reasonCode: knownReasonCode(reasonCode) });
  }
  return new TriptychError('INTERNAL', textOf(message), {
    ...detailsOf(details),
    peerCode: textOf(code),
    peerApplied: textOf(applied),
  });
}

/** Avoids `String`, which throws on a received object that has its own `toString` property. */
export const textOf = (part: unknown): string => (typeof part === 'string' ? part : typeof part);

const detailsOf = (details: unknown): ErrorDetails =>
  typeof details === 'object' && details !== null && !Array.isArray(details) ? (details as ErrorDetails) : {};
