/** Reads request bodies: JSON in UTF-8, with or without a byte order mark. Refusals name what else it is, and where the mistake is. */
import type { IncomingHttpHeaders } from 'node:http';
import type { FastifyInstance } from 'fastify';
import { parseJson, TriptychError } from '@app/contracts';

export function acceptJsonOnly(server: FastifyInstance): void {
  server.removeAllContentTypeParsers();
  server.addContentTypeParser('application/json', { parseAs: 'buffer' }, ({ headers }, bytes, done) => {
    try {
      requirePlainUtf8(headers);
      done(null, jsonOf(bytes as Buffer));
    } catch (error) {
      done(error as Error);
    }
  });
  // The content type of an empty body is ignored: `curl -X PUT -d ''` sends that of a form.
  server.addContentTypeParser('*', { parseAs: 'buffer' }, ({ headers }, bytes, done) => {
    const type = headers['content-type'] ?? 'unspecified';
    if (bytes.length === 0) done(null, undefined);
    else done(new TriptychError('MEDIA_TYPE_UNSUPPORTED', `the content type must be application/json, not ${type}`));
  });
}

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

/** Undefined for an empty body: some clients send a content type without one. @throws REQUEST_INVALID */
function jsonOf(bytes: Buffer): unknown {
  const isMarked = bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf;
  return bytes.length === (isMarked ? 3 : 0) ? undefined : parseJson(bytes, 'the body');
}
