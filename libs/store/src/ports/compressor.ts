/** Synchronous compression of chunks of up to a few MiB. It is deterministic, so simulations use the real implementation. */
export interface Compressor {
  compress(bytes: Uint8Array): Uint8Array;
  /**
   * Decompresses `bytes`. Returns null if the input is malformed or the result is not exactly `byteCount` bytes. Never throws,
   * and never allocates more than `byteCount`, whatever size the input claims.
   */
  expand(bytes: Uint8Array, byteCount: number): Uint8Array | null;
}
