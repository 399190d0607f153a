/**
 * Compresses large responses, such as home pages and lists, off the main thread. Small responses are sent uncompressed, because
 * they fit in one round trip anyway, and starting a compressor costs as much as serving a small request. Event streams bypass
 * this hook. If the thread pool is overloaded, a large response is sent uncompressed too.
 */
import { promisify } from 'node:util';
import { constants, gzip, zstdCompress } from 'node:zlib';
import type { FastifyInstance } from 'fastify';
import type { ReplyHeaders } from '../request/response-head.js';
import { onThreadPool } from './thread-pool.js';

export const COMPRESSED_FROM_BYTES = 8 * 1024;

type Compress = (text: string | Buffer) => Promise<Buffer>;
/** Encodings in order of preference, each at a fast compression level. */
const ENCODINGS: Readonly<Record<string, Compress>> = {
  zstd: (text) => promisify(zstdCompress)(text, { params: { [constants.ZSTD_c_compressionLevel]: 1 } }),
  gzip: (text) => promisify(gzip)(text, { level: 1 }),
};

export function compressLongAnswers(server: FastifyInstance): void {
  server.addHook('onSend', ({ headers }, reply, payload, done) => {
    if (!isCompressible(payload)) return done(null, payload);
    addVary(reply, 'Accept-Encoding');
    const accepted = acceptedEncodings(String(headers['accept-encoding'] ?? ''));
    const encoding = Object.keys(ENCODINGS).find((each) => accepted.includes(each));
    if (encoding === undefined) return done(null, payload);
    const sendPlain = (): void => done(null, payload);
    const sendCompressed = (bytes: Buffer): void => {
      void reply.header('content-encoding', encoding).removeHeader('content-length');
      done(null, bytes);
    };
    onThreadPool(() => ENCODINGS[encoding]!(payload)).then(sendCompressed, sendPlain);
  });
}

export const isCompressible = (payload: unknown): payload is string | Buffer =>
  (typeof payload === 'string' || Buffer.isBuffer(payload)) && payload.length >= COMPRESSED_FROM_BYTES;

export function addVary(reply: ReplyHeaders, names: string): void {
  const varied = reply.getHeader('vary') as string | string[] | undefined;
  void reply.header('vary', varied === undefined ? names : `${String(varied)}, ${names}`);
}

/** Returns the accepted encodings. A quality of zero, as in `gzip;q=0`, excludes an encoding. */
function acceptedEncodings(header: string): string[] {
  const parts = header
    .toLowerCase()
    .split(',')
    .map((part) => part.trim().split(/\s*;\s*/));
  return parts.filter(([, quality = '']) => !/^q=0(?:\.0*)?$/.test(quality)).map(([name = '']) => name);
}
