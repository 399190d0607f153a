/** A cluster as `backup` sees it. Its store nodes are on this machine (cluster-on-disk.ts) or on others (cluster-over-wire.ts). */
import type { BackupStanding, Mark, MarkAnswer } from '@app/store';
import type { ArchiveCipher, CopiedFiles, NodeCopier } from '@app/store/adapters';
import type { Moment } from '../format/restore-point.js';

export interface BackedUpCluster extends Pick<
  Moment,
  'clusterId' | 'release' | 'zones' | 'nodesPerZone' | 'replicationFactor' | 'tls' | 'authKey'
> {
  /** The keys that sign the tokens of devices; null if the backup does not get them. */
  readonly secret: Uint8Array | null;
  /** Opens the store nodes, before the mark is sent. @throws CommandError */
  readonly open: (cipher: ArchiveCipher | null) => Promise<readonly BackedUpStore[]>;
}

type CopyWords = Parameters<NodeCopier['copy']>;

export interface BackedUpStore {
  readonly name: string;
  /** Returns null if the node runs an earlier release, or the reason if the node does not respond. */
  readonly standing: () => Promise<BackupStanding | string | null>;
  /** Has it write the mark into its log. Returns why there is no answer, if there is none. */
  readonly mark: (mark: Mark) => Promise<MarkAnswer | string>;
  /** As NodeCopier.copy. */
  readonly copy: (...words: CopyWords) => Generator<number, CopiedFiles> | AsyncGenerator<number, CopiedFiles>;
  /** Tells the node that the backup has everything up to the mark. */
  readonly completed: (mark: Mark) => Promise<void>;
  /** Whether the backup can do without the node after this error of `copy`, if others have the same rows. */
  readonly isLost: (error: unknown) => boolean;
  readonly close: () => Promise<void> | void;
}

/** For one that takes no part. */
export function absentStore(name: string, why: string): BackedUpStore {
  const excuse = `${name} cannot be backed up (${why})`;
  const fail = (): never => {
    throw new Error(excuse);
  };
  return {
    name,
    standing: async () => excuse,
    mark: async () => excuse,
    copy: fail,
    completed: fail,
    isLost: () => true,
    close: () => {},
  };
}
