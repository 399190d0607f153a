/** Distinguishes a failed handshake from a connection that merely ended, and names the likely cause if the error does not. */
import { TriptychError } from '@app/contracts';

/** The first two bytes of a TLS handshake, which a server without TLS reads as part of a frame length. */
const TLS_RECORD = 0x1603;

/**
 * Classifies a connection that ended before its handshake was complete. The handshake does not count as failed if the peer was
 * unreachable, is shutting down, or only probed the port.
 */
export function isHandshakeFailure({ code, reasonCode }: TriptychError, hasBegunTls: boolean): boolean {
  if (code === 'WIRE_HANDSHAKE_REFUSED') return reasonCode !== 'draining';
  return code === 'WIRE_PROTOCOL' || (code === 'WIRE_CONNECTION_LOST' && hasBegunTls);
}

/** Replaces a server's handshake error with one that names the likely cause, if it can be inferred. */
export function explained(error: TriptychError): TriptychError {
  const { code, details } = error;
  const because = (message: string): TriptychError => new TriptychError(code, message, details, { cause: error });
  if (Number(details['frameBytes']) >>> 16 === TLS_RECORD) return because('The peer uses TLS, but this process does not.');
  const isHangUp = error.cause === undefined || (error.cause as { readonly code?: unknown }).code === 'ECONNRESET';
  if (code !== 'WIRE_CONNECTION_LOST' || !isHangUp) return error;
  return because(
    'The peer closed the connection during the TLS handshake. It may have timed out while this process was busy or starting. ' +
      'If this persists, it may not trust the certificate of this process.',
  );
}
