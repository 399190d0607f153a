/**
 * Replays the log after an unclean stop, and decides how much of it to trust.
 *
 * Only one group is in flight at a time, so a power failure can tear only the end of the last segment. That tail was never
 * acknowledged, and is truncated. Any other defect means that acknowledged writes are damaged: a bad group before a good one, a
 * bad group in an earlier segment, or a gap between segments. Such a log is rejected, because the replica would otherwise lack
 * writes without knowing it.
 *
 * With periodic tables, a power failure can tear several groups and leave good groups after bad ones. The last segment is then
 * truncated at its first bad group. However, corruption of acknowledged writes would look the same. A node that discards complete
 * groups (`isCut`) therefore treats its data as incomplete, and syncs all its slots.
 *
 * Corruption of the very last acknowledged group looks exactly like a torn tail. The node detects this case by comparing
 * `durableLsn` with the position that its peers witnessed (row model, F11).
 *
 * Finally, the last segment is rewritten, except for any part that is known to be durable, because its tail may exist only in the
 * page cache. Syncing it is not enough: if an earlier sync failed, the kernel has marked those pages clean and will not write
 * them again.
 */
import { TriptychError } from '@app/contracts';
import {
  decodeGroup,
  decodeFileHeader,
  FILE_HEADER_BYTES,
  findGroup,
  type Group,
  type Mutation,
} from '../../core/codec/log-record.js';
import type { Disk, ReadableFiles } from '../../ports/disk.js';
import type { Recovery } from '../../ports/storage-engine.js';
import type { Segment } from './commit-log.js';

export type LogReplay = Pick<Recovery, 'durableLsn' | 'replayedBatches' | 'tornBytes' | 'isCut'>;

/** The log positions that the previous run is known to have reached. */
export interface KnownProgress {
  /** The log must reach this batch. */
  readonly writtenLsn: number;
  /** The log was synced up to this batch. */
  readonly durableLsn: number;
}

export function listSegments(disk: ReadableFiles): Segment[] {
  const segments: Segment[] = [];
  for (const name of disk.list()) {
    const firstLsn = Number(/^log-(\d{16})$/.exec(name)?.[1]);
    if (firstLsn > 0) segments.push({ name, firstLsn, sizeBytes: disk.sizeBytes(name) });
  }
  return segments.sort((a, b) => a.firstLsn - b.firstLsn);
}

export function reachesBackTo(lsn: number, segments: readonly Segment[]): boolean {
  return segments.length === 0 || segments[0]!.firstLsn <= lsn + 1;
}

/**
 * Calls `apply` with every batch after `lsn`, in order, and truncates any torn tail. Changes no file if it finds damage.
 * @throws TriptychError STORE_RECORD_CORRUPT, with the file and offset, if acknowledged writes may be missing
 */
export function replayLog(
  disk: Disk,
  segments: readonly Segment[],
  lsn: number,
  apply: (mutations: readonly Mutation[]) => void,
  cutsTail = false,
  known: KnownProgress = { writtenLsn: 0, durableLsn: 0 },
): LogReplay {
  if (segments.length === 0 && known.writtenLsn > 0) throw new TriptychError('STORE_RECORD_CORRUPT', 'the log is missing');
  let durableLsn = lsn;
  let replayedBatches = 0;
  let tornBytes = 0;
  let isCut = false;
  for (const [index, segment] of segments.entries()) {
    const next = segments[index + 1];
    if (next !== undefined && next.firstLsn <= lsn + 1) continue; // the whole segment precedes `lsn`
    const bytes = disk.read(segment.name);
    let expectedLsn = segment.firstLsn;
    const mayCut = cutsTail && next === undefined;
    let durableBytes = 0;
    const end = readGroups(segment, bytes, mayCut, (group, groupEnd) => {
      expectedLsn += group.batchCount;
      if (expectedLsn - 1 <= known.durableLsn) durableBytes = groupEnd;
      if (expectedLsn - 1 <= lsn) return;
      apply(group.mutations);
      replayedBatches += group.batchCount;
    });
    if (next === undefined) {
      if (expectedLsn <= known.writtenLsn) throw damaged(segment, end, `it ends before batch ${known.writtenLsn}`);
      tornBytes = bytes.length - end;
      isCut = mayCut && findGroup(bytes, end) >= 0;
      disk.replace(segment.name, bytes.subarray(0, end), durableBytes);
      segment.sizeBytes = end;
    } else {
      if (end < bytes.length) throw damaged(segment, end, 'incomplete group, but another segment follows');
      if (next.firstLsn !== expectedLsn) {
        throw damaged(segment, end, `it ends before batch ${expectedLsn}, but the next segment begins with ${next.firstLsn}`);
      }
    }
    durableLsn = Math.max(durableLsn, expectedLsn - 1);
  }
  return { durableLsn, replayedBatches, tornBytes, isCut };
}

/** Visits the intact groups in order. Returns the offset after the last one, or 0 if there is none or the header is damaged. */
function readGroups(segment: Segment, bytes: Uint8Array, mayCut: boolean, visit: (group: Group, end: number) => void): number {
  const headerLsn = decodeFileHeader('log', bytes);
  if (headerLsn !== segment.firstLsn) {
    if (!mayCut && findGroup(bytes, 0) >= 0) throw damaged(segment, 0, 'its header is damaged');
    return 0;
  }
  let expectedLsn = segment.firstLsn;
  let offset = FILE_HEADER_BYTES;
  for (;;) {
    const group = decodeGroup(bytes, offset);
    if (group === null || group.firstLsn !== expectedLsn) break;
    expectedLsn += group.batchCount;
    offset += group.byteLength;
    visit(group, offset);
  }
  const later = findGroup(bytes, offset);
  if (later >= 0 && !mayCut) throw damaged(segment, offset, `incomplete group, but an intact one follows at ${later}`);
  // Discard the header of an empty segment, because the next segment reuses its name.
  return offset === FILE_HEADER_BYTES ? 0 : offset;
}

function damaged(segment: Segment, offset: number, what: string): TriptychError {
  return new TriptychError(
    'STORE_RECORD_CORRUPT',
    `the commit log is damaged and acknowledged writes may be missing: ${segment.name} at byte ${offset}: ${what}`,
    { file: segment.name, offset },
  );
}
