/**
 * Compresses checkpoints with Zstandard level 1. On typical records, deflate level 1 takes twice as long and compresses less,
 * and higher Zstandard levels are slower for a gain of a few percent. Simulations compress too, so a different Zstandard version
 * may change the run that a seed produces.
 * Source: Collet and Kucherawy, Zstandard Compression and the application/zstd Media Type, RFC 8878.
 */
import { constants, zstdCompressSync, zstdDecompressSync, type ZstdOptions } from 'node:zlib';
import type { Compressor } from '../ports/compressor.js';

const COMPRESSION = { params: { [constants.ZSTD_c_compressionLevel]: 1 } };
/** Level 1 uses a 512 KiB window. A frame that needs more was not written by the store, and is rejected before allocation. */
const WINDOW_LOG_MAX = 19;

/**
 * Node's engine object survives until a full garbage collection, and would retain its output buffer. A checkpoint would then cause
 * one such collection after another.
 */
function run(codec: typeof zstdCompressSync, bytes: Uint8Array, options: ZstdOptions): Uint8Array {
  const { buffer, engine } = codec(bytes, { ...options, info: true }) as unknown as {
    buffer: Buffer;
    engine: { _outBuffer: unknown };
  };
  engine._outBuffer = null;
  return buffer;
}

export const zstdCompressor: Compressor = {
  compress: (bytes) => run(zstdCompressSync, bytes, COMPRESSION),
  expand: (bytes, byteCount) => {
    try {
      const expanded = run(zstdDecompressSync, bytes, {
        maxOutputLength: byteCount,
        chunkSize: Math.max(byteCount + 1, constants.Z_MIN_CHUNK), // one buffer, so that nothing is concatenated
        params: { [constants.ZSTD_d_windowLogMax]: WINDOW_LOG_MAX },
      });
      return expanded.length === byteCount ? expanded : null;
    } catch {
      return null; // any error means that `compress` did not produce these bytes
    }
  },
};
