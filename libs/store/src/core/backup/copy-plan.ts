/**
 * Decides which of a node's files to copy. A backup keeps a **chain** for each node: a checkpoint followed by an unbroken
 * sequence of log segments. Each incremental backup appends the new segments.
 *
 * A new chain is required if the node has trimmed segments that the old chain lacks, or if the node's disk was replaced.
 *
 * A chain is also replaced if it is older than the retention period, or if it is much larger than a new chain would be (a restore
 * replays the whole chain). In these two cases, the new chain starts before the last mark (mark.ts), so that the times between
 * that mark and the next remain restorable (time-cut.ts).
 */
export interface OfferedCheckpoint {
  readonly name: string;
  readonly lsn: number;
  /** LSN of the last batch that the checkpoint may contain, even in part. */
  readonly throughLsn: number;
  readonly sizeBytes: number;
}

export interface OfferedSegment {
  readonly name: string;
  readonly firstLsn: number;
  readonly sizeBytes: number;
}

export interface Offer {
  /** Checkpoints that were complete before the mark was sent, newest first. */
  readonly checkpoints: readonly OfferedCheckpoint[];
  /** Closed segments up to the mark, oldest first. */
  readonly segments: readonly OfferedSegment[];
}

export interface ChainState {
  readonly throughLsn: number;
  /** LSN of the last mark. */
  readonly markLsn: number;
  /** Total size of the chain's files. */
  readonly sizeBytes: number;
  /** If true, a new chain is started as soon as a suitable checkpoint exists. */
  readonly isOld?: boolean;
}

export interface CopyPlan {
  readonly beginsChain: boolean;
  /** File names in replay order, starting with the checkpoint if there is one. */
  readonly names: readonly string[];
}

/**
 * Maximum size of a chain, as a multiple of the size of a new chain. With this value, backups write at most 1.5 times as many
 * bytes as the log does.
 */
const CHAIN_LENGTH_MAX = 3;
/** A chain below this size replays in seconds, so its length is no reason to replace it. */
const SHORT_CHAIN_BYTES = 256 * 1024 * 1024;

/**
 * Plans a copy that continues `chain` if possible. Returns null if the node trimmed its log while its files were being listed.
 */
export function planCopy(chain: ChainState | null, { checkpoints, segments }: Offer): CopyPlan | null {
  const next = chain === null ? -1 : segments.findIndex(({ firstLsn }) => firstLsn === chain.throughLsn + 1);
  if (chain !== null && next >= 0) {
    const before = checkpoints.find(({ throughLsn }) => throughLsn < chain.markLsn);
    const { isOld = false, sizeBytes } = chain;
    const shorter = before === undefined || (sizeBytes < SHORT_CHAIN_BYTES && !isOld) ? null : newChain(before, segments);
    if (shorter !== null && (isOld || sizeBytes > CHAIN_LENGTH_MAX * shorter.sizeBytes))
      return { beginsChain: true, names: shorter.names };
    return { beginsChain: false, names: segments.slice(next).map(({ name }) => name) };
  }
  const anew = newChain(checkpoints[0] ?? null, segments);
  return anew === null ? null : { beginsChain: true, names: anew.names };
}

function newChain(
  checkpoint: OfferedCheckpoint | null,
  segments: readonly OfferedSegment[],
): { names: string[]; sizeBytes: number } | null {
  const fromLsn = (checkpoint?.lsn ?? 0) + 1;
  const first = segments.findLastIndex(({ firstLsn }) => firstLsn <= fromLsn);
  if (first < 0) return null;
  const files = [...(checkpoint === null ? [] : [checkpoint]), ...segments.slice(first)];
  return { names: files.map(({ name }) => name), sizeBytes: files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) };
}
