/**
 * A backup that is open for writing. Each run adds one restore point. A backup consists of these files:
 *
 *     moment-000001.json   a restore point: its mark and the files copied for it; written last, so an interrupted run adds nothing
 *     a1-000001            the chain that run 1 began for node a1: a checkpoint and log segments, as the node wrote them
 *     cluster.secret       the keys with which gateways sign session tokens
 *     key-000000           the id of the encryption key, if any; written first; named like a chain so that earlier releases accept it
 *     index-000000         in a large backup, the range of restore point numbers (restore-point-files.ts)
 *     probe-000000         the files with which store nodes checked this location for a schedule (probe-location.ts)
 *     lock                 held during a run, if the backup is a directory
 *
 * If the backup has a key (backup-key.ts), the restore points, the chains and cluster.secret are encrypted.
 */
import path from 'node:path';
import type { ArchiveCipher } from '@app/store/adapters';
import { CommandError, orFail } from '@app/terminal';
import { readKey, readOrCreateKey } from './backup-key.js';
import type { BackupReader, BackupStorage } from '../storage/backup-storage.js';
import { findExpired, type Expiry } from './expired-restore-points.js';
import { type ChainPart, checksumOf, type RestorePoint } from './restore-point.js';
import { INDEX_FOLDER, RestorePointFiles } from './restore-point-files.js';
import { foldersOf, replacedFolders, unusedFolders } from './retention.js';
import {
  digitsOf,
  fileOf,
  filesUpTo,
  readNumbered,
  runOf,
  type DamagedPoint,
  type NumberedPoint,
} from './read-restore-points.js';
import { isBucket, storageAt } from '../storage/storage-at.js';

const SECRET_FILE = 'cluster.secret';
const KEY_ID_FILE = 'key-000000';
export const PROBE_FOLDER = 'probe-000000';
const CHAIN_FOLDER = /^[\w.~-]+-\d{6,}$/;
/** A node that has missed more runs than this gets a new chain. This limits how many old restore points a run has to read. */
const MISSED_RUNS_MAX = 100;

export interface BackupOptions {
  /** A path, or s3://BUCKET/PREFIX. */
  readonly to: string;
  /** Null if the backup may be another cluster's. */
  readonly clusterId: string | null;
  /** The key file; null if the backup is not encrypted. For a new backup, the file is created if it does not exist. */
  readonly keyFile: string | null;
  readonly warn: (line: string) => void;
}

/** The end of a node's chain. */
export interface LastPart {
  readonly part: ChainPart;
  /** The time of the restore point that contains this part, ms since 1970. */
  readonly sentAtMs: number;
}

export class Backup {
  /** The newest restore points, oldest first. They are loaded on demand. */
  #recent: readonly NumberedPoint[] = [];
  /** Restore points from this number on have been read. */
  #readFrom: number;
  /** Set between the two steps of pruning. */
  #expiry: Expiry | null = null;

  private constructor(
    private readonly storage: BackupStorage,
    /** Null if the backup is not encrypted. */
    readonly cipher: ArchiveCipher | null,
    private readonly files: RestorePointFiles,
  ) {
    this.#readFrom = files.nextNumber;
  }

  /** @throws CommandError if the backup is in use, needs a different key, belongs to another cluster, or cannot be written */
  static async open({ to, clusterId, keyFile, warn }: BackupOptions): Promise<Backup> {
    checkKeyFile(to, keyFile);
    const storage = await orFail(to, () => storageAt(to));
    try {
      const files = await RestorePointFiles.find(storage);
      const isNew = files.numbers.length === 0;
      const cipher = keyFile === null ? null : await (isNew ? readOrCreateKey(keyFile, warn) : readKey(keyFile));
      if (isNew && cipher !== null) await claim(storage, cipher);
      const backup = new Backup(storage, cipher, files);
      const damaged = await backup.#readBackUntil(() => true, Infinity);
      if (backup.points.length === 0 && damaged.length > 0) throw damaged[0]!.damage;
      for (const { damage } of damaged) warn(`${damage.message}; skipping this restore point`);
      const other = backup.points.find((point) => point.clusterId !== clusterId)?.clusterId;
      if (other === undefined || clusterId === null) return backup;
      throw new CommandError(`${to} is a backup of another cluster (${other}): choose another location with --to`);
    } catch (error) {
      storage.close();
      throw error;
    }
  }

  get location(): string {
    return this.storage.location;
  }

  /** The newest restore points, oldest first. Always includes the latest restore point, if there is one. */
  get points(): readonly RestorePoint[] {
    return pointsOf(this.#recent);
  }

  /** For reading all of the backup. `numbers` are those of the restore points, in ascending order. */
  get contents(): { readonly storage: BackupReader; readonly cipher: ArchiveCipher | null; readonly numbers: readonly number[] } {
    return { storage: this.storage, cipher: this.cipher, numbers: this.files.numbers };
  }

  /**
   * Returns null if none of the recent runs included the node.
   * @throws CommandError if the backup cannot be read
   */
  async lastPartOf(node: string): Promise<LastPart | null> {
    const partIn = ({ nodes }: RestorePoint): ChainPart | undefined => nodes.find((part) => part.node === node);
    const hasPart = (point: RestorePoint): boolean => partIn(point) !== undefined;
    await this.#readBackUntil(hasPart, MISSED_RUNS_MAX);
    const point = this.points.findLast(hasPart);
    return point === undefined ? null : { part: partIn(point)!, sentAtMs: point.mark.sentAtMs };
  }

  /**
   * Returns the size and start time of a chain. Parts written by earlier releases lack these values, so they are then computed
   * from the stored files.
   */
  async chainOf(part: ChainPart): Promise<Required<Pick<ChainPart, 'chainSize' | 'beganAtMs'>>> {
    const { folder, chainSize, beganAtMs } = part;
    const measure = async (): Promise<NonNullable<ChainPart['chainSize']>> => {
      const files = filesUpTo(part, await orFail(this.location, () => this.storage.list(`${folder}/`)), this.cipher);
      return {
        fileCount: files.length,
        sizeBytes: files.reduce((sum, one) => sum + one.sizeBytes, 0),
        checksum: checksumOf(files),
      };
    };
    // If the chain's first restore point has been pruned, the chain is older than every retained restore point.
    const beginning = async (): Promise<number> =>
      (await readNumbered(this.storage, this.cipher, [runOf(folder)])).all[0]?.point.mark.sentAtMs ?? 0;
    return {
      chainSize: chainSize?.checksum === undefined ? await measure() : chainSize,
      beganAtMs: beganAtMs ?? (await beginning()),
    };
  }

  /**
   * Reads earlier restore points until one matches or `most` have been read.
   * @returns the damaged restore points found
   */
  async #readBackUntil(isWanted: (point: RestorePoint) => boolean, most: number): Promise<DamagedPoint[]> {
    const damaged: DamagedPoint[] = [];
    while (this.#recent.length < most && !beginsChains(this.#recent[0]?.point) && !this.points.some(isWanted)) {
      const number = this.files.numbers.findLast((one) => one < this.#readFrom);
      if (number === undefined) break;
      const found = await readNumbered(this.storage, this.cipher, [number]);
      this.#readFrom = number;
      this.#recent = [...found.all, ...this.#recent];
      for (const one of found.damaged) damaged.push(one);
    }
    return damaged;
  }

  /** Makes this run treat the backup as if it had no restore point, except that the numbers continue. */
  beginNewChains(): void {
    this.#recent = [];
    this.#readFrom = 0;
  }

  /** Returns the folder for a chain that this run begins. */
  newFolder(node: string): string {
    return `${node}-${digitsOf(this.files.nextNumber)}`;
  }

  directoryOf(folder: string): string {
    return this.storage.directoryOf(folder);
  }

  /** See `BackupStorage.publish`. `source` is the id of the node's data directory. */
  publish(folder: string, source: string): Promise<void> {
    return this.storage.publish(folder, `${source}/${this.cipher?.id ?? 'plain'}`);
  }

  async keepSecret(secret: Uint8Array): Promise<void> {
    await this.storage.write(SECRET_FILE, this.cipher?.encryptWhole(SECRET_FILE, secret) ?? secret);
  }

  async add(point: RestorePoint): Promise<void> {
    const added = { number: this.files.nextNumber, point };
    await this.files.write(added, this.cipher);
    this.#recent = [...this.#recent, added];
  }

  /**
   * Performs the first step of pruning. It expires every restore point that is not needed for a restore to `sinceMs` (ms since
   * 1970) or later. The latest restore point is always kept, and the retained ones remain restorable even if this step is
   * interrupted. If this method fails, reopen the backup, because its write may have taken effect anyway.
   */
  async expire(sinceMs: number): Promise<void> {
    const expiry = await findExpired({
      storage: this.storage,
      cipher: this.cipher,
      numbers: this.files.numbers,
      sinceMs,
      ignored: this.points.at(-1)?.ignored,
    });
    if (expiry === null) return;
    const oldest = expiry.kept[0]!;
    // This write invalidates all earlier restore points.
    if (expiry.isRewritten)
      await this.files.write(oldest, this.cipher).catch((error: unknown) => this.#writeWithMoreRoom(expiry, error));
    this.#recent = this.#recent
      .filter(({ number }) => number >= oldest.number)
      .map((one) => (one.number === oldest.number ? oldest : one));
    this.#expiry = expiry;
  }

  /**
   * Deletes expired files early, and then retries writing the new oldest restore point. This is needed when the disk is too full
   * even for that write. Until the write succeeds, a restore to an earlier restore point may fail because files are missing.
   */
  async #writeWithMoreRoom(expiry: Expiry, error: unknown): Promise<void> {
    const folders = [...replacedFolders(pointsOf(expiry.pruned), pointsOf(expiry.kept)), ...(await this.#orphans(expiry))];
    if (!(await this.#removeFolders(folders))) throw error;
    await this.files.write(expiry.kept[0]!, this.cipher);
  }

  /**
   * Performs the second step of pruning: removes the expired restore points and the files that only they need. If it is
   * interrupted, the next run completes it.
   * @returns the number of restore points removed
   */
  async removeExpired(): Promise<number> {
    const expiry = this.#expiry;
    if (expiry === null) return 0;
    const { pruned, kept } = expiry;
    await this.#removeFolders([...unusedFolders(pointsOf(pruned), pointsOf(kept)), ...(await this.#orphans(expiry))]);
    // Restore points are removed last, because they name the folders. They are removed only once the oldest retained restore
    // point lists all files of its chains. Until then, the presence of a damaged restore point is the only sign that some files
    // are unlisted.
    if (kept[0]!.point.isOldest === true) await this.files.removeBefore(kept[0]!.number);
    this.#expiry = null;
    return pruned.length;
  }

  /** Removes the chains that a failed run began, and returns whether there were any. */
  async removeNewFolders(): Promise<boolean> {
    // A bucket has no lock, so the chains may belong to another run.
    if (isBucket(this.location)) return false;
    const names = [...(await this.storage.list('')).keys()];
    // The run may have failed after writing its restore point.
    if (names.includes(fileOf(this.files.nextNumber))) return false;
    return this.#removeFolders(names.filter((name) => CHAIN_FOLDER.test(name) && runOf(name) === this.files.nextNumber));
  }

  /** Returns whether the folders contained any files. */
  async #removeFolders(folders: readonly string[]): Promise<boolean> {
    let hadFiles = false;
    for (const folder of folders) {
      const names = [...(await this.storage.list(`${folder}/`)).keys()];
      if (names.length > 0) await this.storage.remove(names);
      hadFiles ||= names.length > 0;
    }
    return hadFiles;
  }

  /**
   * Returns the folders that no restore point names. Such a folder is left behind when a node fails while it is being copied.
   * Some of the returned folders may not exist.
   */
  async #orphans({ pruned, kept, isWholeBackup }: Expiry): Promise<string[]> {
    // A folder is named after its node and the run that began it. If that run's restore point does not name the folder, no other
    // restore point does.
    const begunBy = ({ number, point }: NumberedPoint): string[] => {
      const used = foldersOf([point]);
      return point.members.map(({ node }) => `${node}-${digitsOf(number)}`).filter((folder) => !used.has(folder));
    };
    if (!isWholeBackup) return [...pruned, ...this.#recent.slice(-1)].flatMap(begunBy);
    const top = new Set([...(await this.storage.list('')).keys()].map((name) => name.split('/')[0]!));
    const used = foldersOf(pointsOf([...pruned, ...kept]))
      .add(KEY_ID_FILE)
      .add(PROBE_FOLDER)
      .add(INDEX_FOLDER);
    // Keep folders with later numbers. They belong either to an interrupted run that this run resumes, or to another run that has
    // just started.
    return [...top].filter((name) => CHAIN_FOLDER.test(name) && !used.has(name) && runOf(name) < this.files.nextNumber);
  }

  close(): void {
    this.storage.close();
  }
}

/** @throws CommandError if the location needs a key and has none, or contains the key file */
export function checkKeyFile(to: string, keyFile: string | null): void {
  if (isBucket(to) && keyFile === null)
    throw new CommandError('a backup in a bucket is always encrypted: add --key-file FILE, which is created if necessary');
  if (keyFile !== null && !isBucket(to) && !path.relative(to, keyFile).startsWith('..')) {
    throw new CommandError(`${keyFile} is inside the backup: keep the key elsewhere, or anyone with the backup can decrypt it`);
  }
}

/** Whether no chain of an earlier restore point can be continued. */
const beginsChains = (point?: RestorePoint): boolean => point?.isOldest === true || point?.isTakeOver === true;

const pointsOf = (numbered: readonly NumberedPoint[]): RestorePoint[] => numbered.map(({ point }) => point);

/**
 * Returns the keys that sign session tokens; null if the backup was made without them.
 * @throws CommandError if the keys are missing or damaged
 */
export async function readSecret(
  backup: BackupReader,
  cipher: ArchiveCipher | null,
  { withoutKeys = false }: RestorePoint,
): Promise<Uint8Array | null> {
  const secret = await backup.read(SECRET_FILE);
  if (secret !== null) return cipher?.decryptWhole(SECRET_FILE, secret) ?? secret;
  if (withoutKeys) return null;
  throw new CommandError(
    `${backup.location}/${SECRET_FILE} is missing: without it, the restored cluster would reject all session tokens`,
  );
}

/**
 * Records the key id of a new backup. This detects two first runs that start at the same time with different keys.
 * @throws CommandError if another run recorded its key first
 */
async function claim(storage: BackupStorage, { id }: ArchiveCipher): Promise<void> {
  try {
    await orFail(storage.location, () => storage.write(KEY_ID_FILE, Buffer.from(id), { isNew: true }));
  } catch (error) {
    const other = await storage.read(KEY_ID_FILE).catch(() => null);
    if (other === null || Buffer.from(other).toString() === id) throw error;
    throw new CommandError(
      `another backup to ${storage.location} was started with a different key (${Buffer.from(other).toString()}, not ${id}): specify that key with --key-file, or choose another location`,
      { cause: error },
    );
  }
}
