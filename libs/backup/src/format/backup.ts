/**
 * A backup. Every run of `backup` adds one moment to which the cluster can be restored:
 *
 *     moment-000001.json   what the run copied, and the mark that it sent; written last, so an interrupted run leaves nothing that counts
 *     a1-000001            the chain of node a1 that began with run 1: a checkpoint and segments of its log, as the node wrote them
 *     cluster.secret       the keys with which gateways sign the tokens of devices
 *     key-000000           the id of its key, if it is encrypted; written first. Named so that earlier releases take it for a chain
 *     index-000000         in a large backup, the range of the numbers of its moments (moment-files.ts)
 *     lock                 held during a run, if this is a directory
 *
 * With a key, the content of all these files is encrypted (backup-key.ts).
 */
import path from 'node:path';
import type { ArchiveCipher } from '@app/store/adapters';
import { CommandError } from '@app/terminal';
import { readKey, readOrCreateKey } from './backup-key.js';
import { orFail, type BackupReader, type BackupStorage } from '../storage/backup-storage.js';
import { findExpired, type Expiry } from './expired-restore-points.js';
import type { ChainPart, RestorePoint } from './restore-point.js';
import { INDEX_FOLDER, RestorePointFiles } from './restore-point-files.js';
import { foldersOf, replacedFolders, unusedFolders } from './retention.js';
import { digitsOf, fileOf, readNumbered, runOf, type DamagedPoint, type NumberedPoint } from './read-restore-points.js';
import { isBucket } from '../storage/bucket-location.js';
import { storageAt } from '../storage/storage-at.js';

const SECRET_FILE = 'cluster.secret';
const KEY_ID_FILE = 'key-000000';
const CHAIN_FOLDER = /^[\w.~-]+-\d{6,}$/;
/** A node that has missed more runs begins a new chain, so that a run never reads far back. */
const MISSED_RUNS_MAX = 100;

export interface BackupOptions {
  /** A path, or s3://BUCKET/PREFIX. */
  readonly to: string;
  readonly clusterId: string;
  /** Null if the backup is not encrypted. For a new one, the file is created if it does not exist. */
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
    /** Null if it is not encrypted. */
    readonly cipher: ArchiveCipher | null,
    private readonly files: RestorePointFiles,
  ) {
    this.#readFrom = files.nextNumber;
  }

  /** @throws CommandError if it is in use, needs another key, is of another cluster, or cannot be written */
  static async open({ to, clusterId, keyFile, warn }: BackupOptions): Promise<Backup> {
    if (isBucket(to) && keyFile === null) {
      throw new CommandError(
        `a backup in a bucket is always encrypted: add --key-file FILE (a new key is created if the file does not exist)`,
      );
    }
    if (keyFile !== null && !isBucket(to) && !path.relative(to, keyFile).startsWith('..')) {
      throw new CommandError(`${keyFile} is inside the backup: keep the key elsewhere, or anyone with the backup can decrypt it`);
    }
    const storage = await orFail(to, () => storageAt(to));
    try {
      const files = await RestorePointFiles.find(storage);
      const isNew = files.numbers.length === 0;
      const cipher = keyFile === null ? null : isNew ? readOrCreateKey(keyFile, warn) : readKey(keyFile);
      if (isNew && cipher !== null) await claim(storage, cipher);
      const backup = new Backup(storage, cipher, files);
      const damaged = await backup.#readBackUntil(() => true, Infinity);
      if (backup.points.length === 0 && damaged.length > 0) throw damaged[0]!.damage;
      for (const { damage } of damaged) warn(`${damage.message}; skipping this restore point`);
      backup.#requireCluster(clusterId);
      return backup;
    } catch (error) {
      storage.close();
      throw error;
    }
  }

  /** @throws CommandError if it has moments of another one */
  #requireCluster(clusterId: string): void {
    const other = this.points.find((point) => point.clusterId !== clusterId);
    if (other !== undefined)
      throw new CommandError(
        `${this.location} is a backup of another cluster (${other.clusterId}): choose another location with --to`,
      );
  }

  /** For people. */
  get location(): string {
    return this.storage.location;
  }

  /** The newest restore points, oldest first. Always includes the latest restore point, if there is one. */
  get points(): readonly RestorePoint[] {
    return pointsOf(this.#recent);
  }

  /** @returns null if the node has taken no part in the recent runs   @throws CommandError if the backup cannot be read */
  async lastPartOf(node: string): Promise<LastPart | null> {
    const partIn = ({ nodes }: RestorePoint): ChainPart | undefined => nodes.find((part) => part.node === node);
    const hasPart = (point: RestorePoint): boolean => partIn(point) !== undefined;
    await this.#readBackUntil(hasPart, MISSED_RUNS_MAX);
    const point = this.points.findLast(hasPart);
    return point === undefined ? null : { part: partIn(point)!, sentAtMs: point.mark.sentAtMs };
  }

  /** The size and the beginning of a chain. Earlier releases did not record them in each part. */
  async chainOf({ folder, chainSize, beganAtMs }: ChainPart): Promise<Required<Pick<ChainPart, 'chainSize' | 'beganAtMs'>>> {
    const measure = async (): Promise<NonNullable<ChainPart['chainSize']>> => {
      const sizes = [...(await orFail(this.location, () => this.storage.list(`${folder}/`))).values()];
      return { fileCount: sizes.length, sizeBytes: sizes.reduce((sum, size) => sum + size, 0) };
    };
    // If the chain's first restore point has been pruned, the chain is older than every retained restore point.
    const beginning = async (): Promise<number> =>
      (await readNumbered(this.storage, this.cipher, [runOf(folder)])).all[0]?.point.mark.sentAtMs ?? 0;
    return { chainSize: chainSize ?? (await measure()), beganAtMs: beganAtMs ?? (await beginning()) };
  }

  /**
   * Reads earlier restore points until one matches or `most` have been read.
   * @returns the damaged restore points found
   */
  async #readBackUntil(isWanted: (point: RestorePoint) => boolean, most: number): Promise<DamagedPoint[]> {
    const damaged: DamagedPoint[] = [];
    while (this.#recent.length < most && this.#recent[0]?.point.isOldest !== true && !this.points.some(isWanted)) {
      const number = this.files.numbers.findLast((one) => one < this.#readFrom);
      if (number === undefined) break;
      const found = await readNumbered(this.storage, this.cipher, [number]);
      this.#readFrom = number;
      this.#recent = [...found.all, ...this.#recent];
      for (const one of found.damaged) damaged.push(one);
    }
    return damaged;
  }

  /** Where the chain goes that a node begins with this run. */
  newFolder(node: string): string {
    return `${node}-${digitsOf(this.files.nextNumber)}`;
  }

  /** The local directory into which the files of a folder are to be copied. */
  directoryOf(folder: string): string {
    return this.storage.directoryOf(folder);
  }

  /** Takes over what has been copied there. @param source the id of the node's data directory */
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
   * The first step of a pruning: gives up the moments that are not needed to restore any time since then. The last moment always stays.
   * Whatever interrupts it, the rest can be restored. After a failure the backup must be opened again, since the write may have had its effect.
   * @param sinceMs ms since 1970
   */
  async expire(sinceMs: number): Promise<void> {
    const expiry = await findExpired({ storage: this.storage, cipher: this.cipher, numbers: this.files.numbers, sinceMs });
    if (expiry === null) return;
    const oldest = expiry.kept[0]!;
    // From here on, the earlier ones do not count.
    if (expiry.isRewritten)
      await this.files.write(oldest, this.cipher).catch((error: unknown) => this.#writeWithMoreRoom(expiry, error));
    this.#recent = this.#recent
      .filter(({ number }) => number >= oldest.number)
      .map((one) => (one.number === oldest.number ? oldest : one));
    this.#expiry = expiry;
  }

  /**
   * Frees space when the disk is too full even to write the new oldest restore point. Until that restore point is written, a
   * restore to an earlier one may fail because files are missing.
   */
  async #writeWithMoreRoom(expiry: Expiry, error: unknown): Promise<void> {
    const folders = [...replacedFolders(pointsOf(expiry.pruned), pointsOf(expiry.kept)), ...(await this.#orphans(expiry))];
    if (!(await this.#removeFolders(folders))) throw error;
    await this.files.write(expiry.kept[0]!, this.cipher);
  }

  /**
   * The second step: removes the moments that were given up, and the files that no other needs. If it is interrupted, the next pruning goes on.
   * @returns how many moments it removed
   */
  async removeExpired(): Promise<number> {
    const expiry = this.#expiry;
    if (expiry === null) return 0;
    const { pruned, kept } = expiry;
    await this.#removeFolders([...unusedFolders(pointsOf(pruned), pointsOf(kept)), ...(await this.#orphans(expiry))]);
    // Restore points name the folders, so they are removed last. Until the oldest retained restore point lists all files, the
    // damaged restore points before it must stay, or their files could not be found.
    if (kept[0]!.point.isOldest === true) await this.files.removeBefore(kept[0]!.number);
    this.#expiry = null;
    return pruned.length;
  }

  /** Removes the chains that a failed run has begun. @returns whether it removed any */
  async removeNewFolders(): Promise<boolean> {
    // A bucket has no lock, so they may belong to another run.
    if (isBucket(this.location)) return false;
    const names = [...(await this.storage.list('')).keys()];
    // The run may have failed after it had written its moment.
    if (names.includes(fileOf(this.files.nextNumber))) return false;
    return this.#removeFolders(names.filter((name) => CHAIN_FOLDER.test(name) && runOf(name) === this.files.nextNumber));
  }

  /** @returns whether the folders contained any files */
  async #removeFolders(folders: readonly string[]): Promise<boolean> {
    let hadFiles = false;
    for (const folder of folders) {
      const names = [...(await this.storage.list(`${folder}/`)).keys()];
      if (names.length > 0) await this.storage.remove(names);
      hadFiles ||= names.length > 0;
    }
    return hadFiles;
  }

  /** Folders that no restore point names, left by nodes that were lost while being copied. The folders may not exist. */
  async #orphans({ pruned, kept, isWholeBackup }: Expiry): Promise<string[]> {
    // A folder is named after its node and the run that began it, so only that run can have made it a chain.
    const begunBy = ({ number, point }: NumberedPoint): string[] => {
      const used = foldersOf([point]);
      return point.members.map(({ node }) => `${node}-${digitsOf(number)}`).filter((folder) => !used.has(folder));
    };
    if (!isWholeBackup) return [...pruned, ...this.#recent.slice(-1)].flatMap(begunBy);
    const top = new Set([...(await this.storage.list('')).keys()].map((name) => name.split('/')[0]!));
    const used = foldersOf(pointsOf([...pruned, ...kept]))
      .add(KEY_ID_FILE)
      .add(INDEX_FOLDER);
    // Those of later numbers belong to an interrupted run that this one continues, or to another run, which has just begun.
    return [...top].filter((name) => CHAIN_FOLDER.test(name) && !used.has(name) && runOf(name) < this.files.nextNumber);
  }

  close(): void {
    this.storage.close();
  }
}

const pointsOf = (numbered: readonly NumberedPoint[]): RestorePoint[] => numbered.map(({ point }) => point);

/** The keys that sign the tokens of devices; null if the backup never got any. @throws CommandError if they are missing or damaged */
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

/** Two first runs may begin at the same time, each with a key of its own. @throws CommandError if another one was faster */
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
