/** The port for randomness: the system generator in production, and a seeded one in simulations. */
export interface Random {
  /** Uniform in [0, 1). */
  fraction(): number;
  /** Returns `count` random bytes. In production they are cryptographically secure, and so suitable for unique ids. */
  bytes(count: number): Uint8Array;
}
