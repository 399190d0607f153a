/** Sends a GET to this process's own routes over a connection in memory, so that all middleware and guards apply to it. */
import { createServer, get, type IncomingHttpHeaders, type IncomingMessage, type RequestListener } from 'node:http';
import { duplexPair } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { TLSSocket } from 'node:tls';
import { HEADERS_MAX_BYTES } from './limits.js';

export interface InternalResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** @param original the request whose URL and peer the read has. The read ends if that peer disconnects. */
export async function readInternally(
  dispatch: RequestListener,
  original: IncomingMessage,
  headers: IncomingHttpHeaders,
): Promise<InternalResponse> {
  const [client, peer] = duplexPair();
  const { remoteAddress, remotePort, encrypted } = original.socket as TLSSocket;
  Object.assign(peer, { remoteAddress, remotePort, encrypted, setTimeout() {} });
  // Closing either end aborts both.
  client.on('error', () => {}).once('close', () => peer.destroy());
  peer.on('error', () => {}).once('close', () => client.destroy());
  const limits = { maxHeaderSize: 2 * HEADERS_MAX_BYTES };
  createServer(limits, dispatch).emit('connection', peer);
  const close = (): void => void client.destroy();
  original.socket.once('close', close);
  try {
    const request = {
      ...limits,
      path: original.url,
      headers: { ...headers, connection: 'keep-alive' },
      createConnection: () => client,
    };
    const response = await new Promise<IncomingMessage>((resolve, reject) => get(request, resolve).on('error', reject));
    return { status: response.statusCode!, headers: response.headers, body: await text(response) };
  } finally {
    original.socket.off('close', close);
    close();
  }
}
