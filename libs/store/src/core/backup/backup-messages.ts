/**
 * What `backup` asks of a store node on another machine, in the pattern `store.backup`. A run holds the files that it copies, so the node can go
 * on and remove them:
 *
 *     begin      before the mark is sent: holds the node's checkpoints
 *     standing   tells whether a mark would count, without writing one
 *     mark       writes a mark into the log, and holds the closed segments up to it
 *     read       a piece of a file: bytes, fewer at its end, or null if the backup has the same
 *     completed  records that the backup has everything up to the mark
 *     end        lets go of the files
 *
 * Every request may be repeated. Only processes with the role `backup` may send them. Earlier releases reject `standing` and
 * `completed` with REQUEST_INVALID.
 */
import type { RingMember } from '@app/contracts';
import type { OfferedCheckpoint, OfferedSegment } from './copy-plan.js';
import type { Mark } from './mark.js';

/** The most that one `read` returns. Larger pieces would delay the requests of devices. */
export const PIECE_MAX_BYTES = 256 * 1024;

export type BackupRequest =
  /** `run` is a unique name that the sender chooses. */
  | { readonly kind: 'begin'; readonly run: string }
  | { readonly kind: 'standing'; readonly run: string }
  | { readonly kind: 'completed'; readonly run: string; readonly mark: Mark }
  | { readonly kind: 'mark'; readonly run: string; readonly mark: Mark }
  | {
      readonly kind: 'read';
      readonly run: string;
      readonly name: string;
      readonly offset: number;
      /** 1 to PIECE_MAX_BYTES. */
      readonly length: number;
      /** The SHA-256 of what the backup has of this piece. */
      readonly known?: Uint8Array;
    }
  | { readonly kind: 'end'; readonly run: string };

export interface BegunBackup {
  /** Newest first. */
  readonly checkpoints: readonly OfferedCheckpoint[];
}

/** What decides whether a node's copy counts for a restore point. */
export interface BackupStanding {
  /** False while the node has no vote for some of the rows that it has among `members`: it may lack acknowledged writes. */
  readonly isComplete: boolean;
  readonly epoch: number;
  readonly phase: 'unknown' | 'stable' | 'joint';
  /** During a membership change, the old members. */
  readonly members: readonly RingMember[];
  /** The new members during a change, else null. Absent from earlier releases. */
  readonly next?: readonly RingMember[] | null;
  /** False if the node has certainly accepted no proposal for the next epoch. Absent from earlier releases. */
  readonly mayHaveVoted?: boolean;
}

/** How a node took a mark. */
export interface MarkAnswer extends BackupStanding {
  /** File name of the segment with the mark. */
  readonly segment: string;
  /** Another one after a disk was lost or replaced: its log begins anew. */
  readonly directory: string;
}

export interface MarkedLog extends MarkAnswer {
  /** Closed segments up to the mark, oldest first. */
  readonly segments: readonly OfferedSegment[];
}
