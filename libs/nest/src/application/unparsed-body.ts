/** Applies a gateway's rules to a body that the application has not parsed. Express would run the route as if there were none. */
import type { IncomingMessage } from 'node:http';
import { TriptychError } from '@app/contracts';
import { jsonBodyOf } from '@app/http';
import { BODY_MAX_BYTES } from '../http/limits.js';

export const isUnparsed = ({ headers }: IncomingMessage, body: unknown): boolean =>
  (body === undefined || typeof body === 'string' || Buffer.isBuffer(body)) &&
  (Number(headers['content-length']) > 0 || headers['transfer-encoding'] !== undefined);

/** @throws MEDIA_TYPE_UNSUPPORTED, BODY_TOO_LARGE, REQUEST_INVALID */
export async function parseBody(raw: IncomingMessage, request: { body?: unknown }, maxBytes = BODY_MAX_BYTES): Promise<void> {
  const bytes = request.body === undefined ? await bytesOf(raw, maxBytes) : Buffer.from(request.body as string);
  request.body = jsonBodyOf(raw.headers, bytes);
}

async function bytesOf(raw: IncomingMessage, maxBytes: number): Promise<Buffer> {
  if (raw.readableDidRead)
    throw new TriptychError('MEDIA_TYPE_UNSUPPORTED', 'the application has read the body, but not parsed it as JSON');
  const chunks: Buffer[] = [];
  let size = 0;
  // Leaving the loop early would close the connection before the response.
  for await (const chunk of raw as AsyncIterable<Buffer>) if ((size += chunk.length) <= maxBytes) chunks.push(chunk);
  if (size > maxBytes) throw new TriptychError('BODY_TOO_LARGE', `the body may have at most ${maxBytes} bytes`);
  return Buffer.concat(chunks);
}
