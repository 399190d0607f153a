/**
 * What to copy of a node's files. A backup keeps a **chain** of each node: a checkpoint, and all segments of the log from there on without a
 * gap. The next backup adds the segments since the last one.
 *
 * A new chain begins if the node has trimmed segments that the old one lacks, or if its disk was replaced. It also begins once the chain is
 * far longer than a new one would be, because a restore has to replay all of it, and once it is older than backups are to be kept. Such a chain
 * begins before the last mark, so that times between that mark and the next can be restored too (time-cut.ts).
 */
export interface OfferedCheckpoint {
  readonly name: string;
  readonly lsn: number;
  /** The last batch of which it may have something. */
  readonly throughLsn: number;
  readonly sizeBytes: number;
}

export interface OfferedSegment {
  readonly name: string;
  readonly firstLsn: number;
  readonly sizeBytes: number;
}

export interface Offer {
  /** Complete before the mark was sent, newest first. */
  readonly checkpoints: readonly OfferedCheckpoint[];
  /** Closed segments up to the mark, oldest first. */
  readonly segments: readonly OfferedSegment[];
}

export interface ChainState {
  readonly throughLsn: number;
  /** Of the last mark. */
  readonly markLsn: number;
  /** Of all its files. */
  readonly sizeBytes: number;
  /** Begin a new one as soon as a checkpoint allows it. */
  readonly isOld?: boolean;
}

export interface CopyPlan {
  readonly beginsChain: boolean;
  /** In the order of a replay: a checkpoint first, if any. */
  readonly names: readonly string[];
}

/** With a chain at most this many times as long as a new one, backups write at most half again as much as the log. */
const CHAIN_LENGTH_MAX = 3;
/** Shorter chains are replayed in seconds. */
const SHORT_CHAIN_BYTES = 256 * 1024 * 1024;

/** Null if the offer has a gap: the node trimmed its log while it was being listed. @param chain null if there is none to continue */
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
