/**
 * The requests that `triptych backup` sends to a remote store node, under the pattern `store.backup`. The node holds the files of
 * a backup run open. It can therefore delete them as usual without interrupting the copy. A mark is a log record that defines a
 * restore point (mark.ts).
 *
 *     begin      holds the node's checkpoints open; sent before the mark
 *     standing   reports whether a mark would count towards a restore point, without writing one
 *     mark       writes a mark to the log, and holds open the closed segments up to the mark
 *     read       returns a chunk of a file (the last may be shorter), or null if the backup already has that chunk
 *     remember   stores records of the cluster's backups (history-record.ts)
 *     completed  records that the backup is complete up to the mark
 *     end        releases the files
 *
 * Every request is safe to retry, and requires the role `backup`, except that a restore sends `standing` as a gateway. A node
 * of 0.4.0 denies that, and rejects `remember` with REQUEST_INVALID.
 */
import type { HistoryRecord, RingMember } from '@app/contracts';
import type { OfferedCheckpoint, OfferedSegment } from './copy-plan.js';
import type { NodeHistory } from './history-record.js';
import type { Mark } from './mark.js';

/** Maximum size of one `read`. Larger chunks would delay client requests. */
export const PIECE_MAX_BYTES = 256 * 1024;

export type BackupRequest =
  /** `run` is a unique id chosen by the sender. */
  | { readonly kind: 'begin'; readonly run: string }
  | { readonly kind: 'standing'; readonly run: string }
  | { readonly kind: 'remember'; readonly run: string; readonly records: readonly HistoryRecord[] }
  | { readonly kind: 'completed'; readonly run: string; readonly mark: Mark }
  | { readonly kind: 'mark'; readonly run: string; readonly mark: Mark }
  | {
      readonly kind: 'read';
      readonly run: string;
      readonly name: string;
      readonly offset: number;
      /** At most PIECE_MAX_BYTES. A length of 0 serves as a keepalive. */
      readonly length: number;
      /** SHA-256 of the backup's existing copy of this chunk. */
      readonly known?: Uint8Array;
    }
  | { readonly kind: 'end'; readonly run: string };

export interface BegunBackup {
  /** Newest first. */
  readonly checkpoints: readonly OfferedCheckpoint[];
}

/** The node state that determines whether the node's copy counts towards a restore point. */
export interface NodeBackupState {
  /**
   * False while the node may lack acknowledged writes, and so cannot vote, on some of its rows. Its rows are those that `members`
   * assigns to it.
   */
  readonly isComplete: boolean;
  readonly epoch: number;
  readonly phase: 'unknown' | 'stable' | 'joint';
  /** During a membership change, the old members. */
  readonly members: readonly RingMember[];
  /** The new members during a membership change, otherwise null. */
  readonly next: readonly RingMember[] | null;
  /** False only if the node has definitely not accepted a proposal for the next epoch. */
  readonly mayHaveVoted: boolean;
  /** The node's clock, in ms since 1970. Only the response to `standing` has it, and not in 0.4.0. */
  readonly wallMs?: number;
  /** Present where `wallMs` is. */
  readonly history?: NodeHistory;
}

/** A node's response to a mark. */
export interface MarkAnswer extends NodeBackupState {
  /** Set if the cluster has activated field updates. */
  readonly hasUpdates?: true;
  /** Set if it has also activated upserts. */
  readonly hasUpserts?: true;
  /** Set if it has activated data format 11. */
  readonly hasOverflow?: true;
  /** File name of the segment that contains the mark. */
  readonly segment: string;
  /** Identifies the data directory. It changes when the disk is lost or replaced, and the log then starts from scratch. */
  readonly directory: string;
}

export interface MarkedLog extends MarkAnswer {
  /** Closed segments up to the mark, oldest first. */
  readonly segments: readonly OfferedSegment[];
}
