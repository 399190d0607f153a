/**
 * Parses request bodies as UTF-8 JSON, with an optional byte order mark. Errors name the unsupported format or the position of
 * the mistake.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { FastifyInstance } from 'fastify';
import { parseJson, TriptychError } from '@app/contracts';

export function acceptJsonOnly(server: FastifyInstance): void {
  server.removeAllContentTypeParsers();
  server.addContentTypeParser('application/json', { parseAs: 'buffer' }, (request, bytes, done) => {
    try {
      requirePlainUtf8(request.headers);
      // This is Nest's `rawBody`, which a webhook needs to verify a signature.
      (request as { rawBody?: unknown }).rawBody = bytes;
      done(null, jsonOf(bytes as Buffer));
    } catch (error) {
      done(error as Error);
    }
  });
  // Ignore the content type of an empty body, because `curl -X PUT -d ''` declares it as a form.
  server.addContentTypeParser('*', { parseAs: 'buffer' }, ({ headers }, bytes, done) => {
    if (bytes.length === 0) done(null, undefined);
    else done(notJson(headers));
  });
}

/**
 * Applies the same rules outside Fastify.
 * @throws MEDIA_TYPE_UNSUPPORTED, REQUEST_INVALID
 */
export function jsonBodyOf(headers: IncomingHttpHeaders, bytes: Buffer): unknown {
  if (bytes.length === 0) return undefined;
  if (!/^application\/json\s*(?:;|$)/i.test(headers['content-type'] ?? '')) throw notJson(headers);
  requirePlainUtf8(headers);
  return jsonOf(bytes);
}

const notJson = ({ 'content-type': type = 'unspecified' }: IncomingHttpHeaders): TriptychError =>
  new TriptychError('MEDIA_TYPE_UNSUPPORTED', `the content type must be application/json, not ${type}`);

const CHARSET = /;\s*charset\s*=\s*"?([^";\s]+)/i;
const UTF_8 = /^(?:utf-?8|us-ascii)$/i;

/** @throws MEDIA_TYPE_UNSUPPORTED */
function requirePlainUtf8({ 'content-type': type = '', 'content-encoding': encoding = 'identity' }: IncomingHttpHeaders): void {
  const charset = CHARSET.exec(type)?.[1] ?? 'utf-8';
  if (!UTF_8.test(charset)) throw new TriptychError('MEDIA_TYPE_UNSUPPORTED', `the body must be UTF-8, not ${charset}`);
  if (!/^(?:identity)?$/i.test(encoding.trim())) {
    throw new TriptychError('MEDIA_TYPE_UNSUPPORTED', `the body must not be compressed; its Content-Encoding is ${encoding}`);
  }
}

/**
 * Returns undefined for an empty body, because some clients send a content type without a body.
 * @throws REQUEST_INVALID
 */
function jsonOf(bytes: Buffer): unknown {
  const isMarked = bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf;
  return bytes.length === (isMarked ? 3 : 0) ? undefined : parseJson(bytes, 'the body');
}
