/**
 * Compresses checkpoints with Zstandard, level 1. On records of favorites, deflate at level 1 takes twice the time for a larger result, and
 * higher Zstandard levels take more time to save a few percent. Simulations compress too, so another version of Zstandard may change the
 * run of a seed. Source: Collet and Kucherawy, Zstandard Compression and the application/zstd Media Type, RFC 8878.
 */
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import type { Compressor } from '../ports/compressor.js';

const COMPRESSION = { params: { [constants.ZSTD_c_compressionLevel]: 1 } };
/** Level 1 uses a window of 512 KiB. A frame that asks for more is not ours, and gets no memory. */
const WINDOW_LOG_MAX = 19;

export const zstdCompressor: Compressor = {
  compress: (bytes) => zstdCompressSync(bytes, COMPRESSION),
  expand: (bytes, byteCount) => {
    try {
      const expanded = zstdDecompressSync(bytes, {
        maxOutputLength: byteCount,
        params: { [constants.ZSTD_d_windowLogMax]: WINDOW_LOG_MAX },
      });
      return expanded.length === byteCount ? expanded : null;
    } catch {
      return null; // every error means that we did not write these bytes
    }
  },
};
