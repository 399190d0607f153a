import type { DirectoryClaim } from '../core/sync/directory-claim.js';

export type KnownDirectory = Pick<DirectoryClaim, 'generation' | 'id'>;

/**
 * Remembers, outside a node's data directory, which directory the node had. The peers remember this too (witness.ts), but not if
 * they lose their disks at the same time.
 */
export interface DirectoryMemory {
  /** The directory at the end of the previous run. Null at a first start. */
  readonly last: KnownDirectory | null;
  /** Called whenever the node has confirmed its directory. Must not throw. */
  save(directory: KnownDirectory): void;
}
