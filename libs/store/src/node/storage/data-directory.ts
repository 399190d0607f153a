/**
 * Manages a data directory's identity file, which records the owning node, the format, whether the last run stopped cleanly,
 * and whether its table may be reused after a crash.
 *
 * Opening the directory clears the clean-stop marker, and a clean stop sets it. Each is a single durable step, so a crash at any
 * point leaves the directory marked unclean. The fingerprint distinguishes a copy from the original, because a copy of a cleanly
 * stopped directory may be outdated despite its marker.
 */
import { type ReasonCode, TriptychError } from '@app/contracts';
import type { Disk } from '../../ports/disk.js';
import type { TableCache } from '../../ports/ordered-table.js';
import type { Recovery } from '../../ports/storage-engine.js';

/**
 * The format that this release writes. Older directories are upgraded when opened. Format 2 introduced the item records of
 * item-record.ts, and format 3 single-record rows (inline-items.ts). Older releases would mistake either for corruption.
 */
export const DIRECTORY_FORMAT = 3;
/** The format written once the cluster has activated a feature that older releases lack (features.ts). */
export const FORMAT_WITH_FEATURES = 4;
/** The format written once the cluster has a link to another region, or a store id other than its cluster id. */
export const FORMAT_WITH_REGIONS = 5;
/** The format written once a host of the cluster has had several workers. */
export const FORMAT_WITH_WORKERS = 6;
/** The format written once the cluster has activated field updates, or has been restored from rows that contain one. */
export const FORMAT_WITH_UPDATES = 7;
/** The same for upserts. */
export const FORMAT_WITH_UPSERTS = 8;
/** The format of a new cluster, and of an upgraded one once its operator has finished the upgrade. */
export const FORMAT_WITH_VOTES = 9;
/** The format written once a list has been indexed. */
export const FORMAT_WITH_INDEXES = 10;
/** The format written once a row of erasure records has overflowed. */
export const FORMAT_WITH_OVERFLOW = 11;
const OLDEST_FORMAT = 1;
/** A subdirectory that exists until a restore into the data directory is complete. */
export const RESTORING = 'restoring';
export const IDENTITY_FILE = 'identity.json';

export interface DirectoryOwner {
  readonly clusterId: string;
  /** The id from which the hashes in the rows are derived. Defaults to `clusterId`. */
  readonly storeId?: string | undefined;
  readonly nodeId: string;
}

interface Identity extends DirectoryOwner {
  readonly format: number;
  readonly fingerprint: string;
  /** LSN of the last batch at a clean stop. Null while the node is running and after an unclean stop. */
  readonly cleanStopLsn: number | null;
  /** Checksum of the stop note written at the clean stop (stop-note.ts). */
  readonly stopNote?: number;
  /** Set if any table has been periodic since the last clean stop. This flag changes how the log is recovered. */
  readonly periodic?: boolean;
  /** Absent after a clean stop, or if the directory was last opened by an earlier release. */
  readonly table?: TableMark;
}

/** Whether the table may be reused after a crash (table-trust.ts). Has either `doubt` or the other fields. */
export interface TableMark {
  readonly cache?: TableCache;
  readonly crashesAtMs?: readonly number[];
  readonly doubt?: string;
}

export interface OpenedDirectory extends Pick<
  Recovery,
  'isNew' | 'sameDirectory' | 'wasPeriodic' | 'hasUpdates' | 'hasUpserts' | 'hasOverflow'
> {
  /** Null if there was no clean-stop marker, or if the directory is a copy. */
  readonly cleanStopLsn: number | null;
  /** Checksum of the stop note, or null. It is valid only together with `cleanStopLsn`. */
  readonly stopNote: number | null;
  readonly tableMark?: TableMark | undefined;
}

export function openDirectory(disk: Disk, owner: DirectoryOwner, isPeriodic: boolean): OpenedDirectory {
  const fingerprint = disk.fingerprint();
  const found = readIdentity(disk);
  if (found !== null) checkOwner(found, owner);
  const wasPeriodic = found?.periodic ?? false;
  const format = Math.max(storeIdOf(owner) === owner.clusterId ? DIRECTORY_FORMAT : FORMAT_WITH_REGIONS, found?.format ?? 0);
  const table = { doubt: 'the previous start did not complete its recovery' };
  writeIdentity(disk, { format, ...owner, fingerprint, cleanStopLsn: null, periodic: wasPeriodic || isPeriodic, table });
  if (found === null) return { isNew: true, sameDirectory: true, cleanStopLsn: null, stopNote: null, wasPeriodic };
  const sameDirectory = found.fingerprint === fingerprint;
  return {
    isNew: false,
    sameDirectory,
    cleanStopLsn: sameDirectory ? found.cleanStopLsn : null,
    wasPeriodic,
    stopNote: found.stopNote ?? null,
    tableMark: found.table,
    // These matter for a restored directory, which has the lowest format that its rows need.
    hasUpdates: [FORMAT_WITH_UPDATES, FORMAT_WITH_UPSERTS, FORMAT_WITH_OVERFLOW].includes(format),
    hasUpserts: [FORMAT_WITH_UPSERTS, FORMAT_WITH_OVERFLOW].includes(format),
    hasOverflow: format === FORMAT_WITH_OVERFLOW,
  };
}

/** Durably replaces the mark of an open directory's table. */
export function markTable(disk: Disk, table: TableMark): void {
  writeIdentity(disk, { ...readIdentity(disk)!, table });
}

/** Durably marks a clean stop: everything up to `lsn` is in the log and in the live table. */
export function markCleanStop(disk: Disk, owner: DirectoryOwner, lsn: number, stopNote: number | null = null): void {
  const format = readIdentity(disk)?.format ?? DIRECTORY_FORMAT;
  writeIdentity(disk, {
    format,
    ...owner,
    fingerprint: disk.fingerprint(),
    cleanStopLsn: lsn,
    ...(stopNote !== null && { stopNote }),
  });
}

/** Durably raises an open directory's format, so that releases that lack the format reject it. */
export function raiseFormat(disk: Disk, format: number): void {
  const identity = readIdentity(disk);
  if (identity !== null && identity.format < format) writeIdentity(disk, { ...identity, format });
}

function readIdentity(disk: Disk): Identity | null {
  const names = disk.list();
  if (!names.includes(IDENTITY_FILE)) {
    // Do not start while a restore is unfinished, because this node would join the restored cluster with no data.
    if (names.includes(RESTORING))
      throw refused('restoring', 'a backup is being restored into it, or a restore was interrupted and must be run again');
    if (names.some((name) => name.startsWith('log-') || name.startsWith('checkpoint-'))) {
      throw refused('not-a-data-directory', `it holds a log but no ${IDENTITY_FILE}`);
    }
    return null;
  }
  // Read outside the try block, so that an error such as a missing permission is not reported as damage.
  const text = Buffer.from(disk.read(IDENTITY_FILE)).toString();
  try {
    return JSON.parse(text) as Identity;
  } catch (error) {
    throw refused('not-a-data-directory', `${IDENTITY_FILE} is damaged: ${(error as Error).message}`);
  }
}

function checkOwner(found: Identity, owner: DirectoryOwner): void {
  if (!(found.format >= OLDEST_FORMAT && found.format <= FORMAT_WITH_OVERFLOW)) {
    throw refused(
      'other-format',
      `it has format ${found.format}, but this program reads ${OLDEST_FORMAT} to ${FORMAT_WITH_OVERFLOW}`,
    );
  }
  if (found.clusterId !== owner.clusterId) {
    throw refused('other-cluster', `it belongs to cluster ${found.clusterId}, not ${owner.clusterId}`);
  }
  if (storeIdOf(found) !== storeIdOf(owner))
    throw refused(
      'other-store',
      `it has the store id ${storeIdOf(found)}, not ${storeIdOf(owner)}, and a store id cannot be changed`,
    );
  if (found.nodeId !== owner.nodeId) throw refused('other-node', `it belongs to node ${found.nodeId}, not ${owner.nodeId}`);
}

export const storeIdOf = ({ clusterId, storeId = clusterId }: DirectoryOwner): string => storeId;

function writeIdentity(disk: Disk, identity: Identity): void {
  const { format, clusterId, nodeId, fingerprint, cleanStopLsn, stopNote, periodic, table } = identity;
  const storeId = identity.storeId === clusterId ? undefined : identity.storeId;
  disk.replace(
    IDENTITY_FILE,
    Buffer.from(
      `${JSON.stringify({ format, clusterId, storeId, nodeId, fingerprint, cleanStopLsn, stopNote, ...(periodic && { periodic }), table })}\n`,
    ),
  );
}

function refused(reason: ReasonCode, what: string): TriptychError {
  return new TriptychError('STORE_FAILED', `data directory refused: ${what}`, { reason });
}
