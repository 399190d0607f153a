/**
 * A backup. Every run of `backup` adds one moment to which the cluster can be restored:
 *
 *     moment-000001.json   what the run copied, and the mark that it sent; written last, so an interrupted run leaves nothing that counts
 *     a1-000001            the chain of node a1 that began with run 1: a checkpoint and segments of its log, as the node wrote them
 *     cluster.secret       the keys with which gateways sign the tokens of devices
 *     key-000000           the id of its key, if it is encrypted; written first. Named so that earlier releases take it for a chain
 *     lock                 held during a run, if this is a directory
 *
 * With a key, the content of all these files is encrypted (backup-key.ts).
 */
import path from 'node:path';
import type { ArchiveCipher } from '@app/store/adapters';
import { ClusterRefused } from '../cluster-refused.js';
import { readKey, readOrCreateKey } from './backup-key.js';
import { orRefuse, type BackupReader, type BackupStorage } from './backup-storage.js';
import { encodeMoment, type Moment } from './moment.js';
import { foldersOf, planPruning, replacedFolders, unusedFolders } from './pruning.js';
import { findMoments, momentFiles, runOf, type DamagedMoment, type FoundMoments, type NumberedMoment } from './read-moments.js';
import { isBucket } from './bucket-location.js';
import { storageAt } from './storage-at.js';

const SECRET_FILE = 'cluster.secret';
const KEY_ID_FILE = 'key-000000';
const CHAIN_FOLDER = /^[\w.~-]+-\d{6,}$/;

export interface BackupOptions {
  /** A path, or s3://BUCKET/PREFIX. */
  readonly to: string;
  readonly clusterId: string;
  /** Null if the backup is not encrypted. For a new one, the file is created if it does not exist. */
  readonly keyFile: string | null;
  readonly print: (line: string) => void;
}

export class Backup {
  #moments: readonly NumberedMoment[];
  /** Older than the oldest: what an interrupted pruning has left. */
  #pruned: readonly NumberedMoment[];
  /** Of moments that cannot be read. They are removed with those of their age. */
  #damaged: readonly number[];
  #nextNumber: number;
  /** Looked for once, since a bucket has to list all files for it. */
  #mayHaveOrphans = true;

  private constructor(
    private readonly storage: BackupStorage,
    /** Null if it is not encrypted. */
    readonly cipher: ArchiveCipher | null,
    { all, damaged }: FoundMoments,
  ) {
    const oldest = oldestIn(all);
    this.#moments = all.slice(oldest);
    this.#pruned = all.slice(0, oldest);
    this.#damaged = damaged.map(({ number }) => number);
    this.#nextNumber = Math.max(0, ...[...all, ...damaged].map(({ number }) => number)) + 1;
  }

  /** @throws ClusterRefused if it is in use, needs another key, is of another cluster, or cannot be written */
  static async open({ to, clusterId, keyFile, print }: BackupOptions): Promise<Backup> {
    if (isBucket(to) && keyFile === null) {
      throw new ClusterRefused(`a backup in a bucket is always encrypted: name a file for its key with --key FILE, which is created if there is none`);
    }
    if (keyFile !== null && !isBucket(to) && !path.relative(to, keyFile).startsWith('..')) {
      throw new ClusterRefused(`${keyFile} is in the backup: keep the key elsewhere, or whoever finds the backup can read it`);
    }
    const storage = await orRefuse(to, () => storageAt(to));
    try {
      const isNew = (await momentFiles(storage)).length === 0;
      const cipher = keyFile === null ? null : isNew ? readOrCreateKey(keyFile, print) : readKey(keyFile);
      if (isNew && cipher !== null) await claim(storage, cipher);
      const found = await findMoments(storage, cipher);
      for (const { damage } of found.damaged) print(`${damage.message}: it is passed over`);
      const backup = new Backup(storage, cipher, found);
      backup.requireCluster(clusterId);
      return backup;
    } catch (error) {
      storage.close();
      throw error;
    }
  }

  /** @throws ClusterRefused if it has moments of another one */
  requireCluster(clusterId: string): void {
    const other = [...this.#pruned, ...this.#moments].find(({ moment }) => moment.clusterId !== clusterId)?.moment;
    if (other !== undefined) throw new ClusterRefused(`${this.location} has backups of another cluster (${other.clusterId}): choose another place with --to`);
  }

  /** For people. */
  get location(): string {
    return this.storage.location;
  }

  /** Oldest first. */
  get moments(): readonly Moment[] {
    return this.#moments.map(({ moment }) => moment);
  }

  /** Where the chain goes that a node begins with this run. */
  newFolder(node: string): string {
    return `${node}-${digitsOf(this.#nextNumber)}`;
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

  async add(moment: Moment): Promise<void> {
    const number = this.#nextNumber;
    await this.#write({ number, moment }, { isNew: true });
    this.#nextNumber++;
    this.#moments = [...this.#moments, { number, moment }];
  }

  /**
   * The first step of a pruning: gives up the moments that are not needed to restore any time since then. The last moment always stays.
   * Whatever interrupts it, the rest can be restored. After a failure the backup must be opened again, since the write may have had its effect.
   * @param sinceMs ms since 1970
   */
  async expire(sinceMs: number): Promise<void> {
    const plan = planPruning(this.moments, sinceMs);
    if (plan === null) return;
    const first = { number: this.#moments[plan.index]!.number, moment: plan.oldest };
    const pruned = [...this.#pruned, ...this.#moments.slice(0, plan.index)];
    const kept = [first, ...this.#moments.slice(plan.index + 1)];
    try {
      // From here on, the earlier ones do not count.
      await this.#write(first);
    } catch (error) {
      // A full disk has no room even for this file. Until it is written, a restore to an earlier moment may be refused for missing files.
      const folders = [...replacedFolders(pruned.map(({ moment }) => moment), kept.map(({ moment }) => moment)), ...(await this.#orphans())];
      if (folders.length === 0) throw error;
      await this.#removeFolders(folders);
      await this.#write(first);
    }
    this.#pruned = pruned;
    this.#moments = kept;
  }

  /**
   * The second step: removes the moments that were given up, and the files that no other needs. If it is interrupted, the next pruning goes on.
   * @returns how many moments it removed
   */
  async removeExpired(): Promise<number> {
    const pruned = this.#pruned;
    await this.#removeFolders([...unusedFolders(pruned.map(({ moment }) => moment), this.moments), ...(await this.#orphans())]);
    // Until the oldest moment lists all files, those of damaged ones before it are found by knowing of them.
    const [oldest] = this.#moments;
    const isPruned = (number: number): boolean => oldest?.moment.isOldest === true && number < oldest.number;
    // They name the folders, so they go last.
    const files = [...pruned.map(({ number }) => number), ...this.#damaged.filter(isPruned)].map(fileOf);
    if (files.length > 0) await this.storage.remove(files);
    this.#pruned = [];
    this.#damaged = this.#damaged.filter((number) => !isPruned(number));
    return pruned.length;
  }

  /** Removes the chains that a failed run has begun. @returns whether it removed any */
  async removeNewFolders(): Promise<boolean> {
    // A bucket has no lock, so they may belong to another run.
    if (isBucket(this.location)) return false;
    const names = [...(await this.storage.list('')).keys()];
    // The run may have failed after it had written its moment.
    if (names.includes(fileOf(this.#nextNumber))) return false;
    const folders = names.filter((name) => CHAIN_FOLDER.test(name) && runOf(name) === this.#nextNumber);
    await this.#removeFolders(folders);
    return folders.length > 0;
  }

  async #removeFolders(folders: readonly string[]): Promise<void> {
    for (const folder of folders) await this.storage.remove([...(await this.storage.list(`${folder}/`)).keys()]);
  }

  /** Folders that no moment names: of nodes that were lost while they were copied. */
  async #orphans(): Promise<string[]> {
    // What a damaged moment names is unknown.
    if (!this.#mayHaveOrphans || this.#damaged.length > 0) return [];
    const top = new Set([...(await this.storage.list('')).keys()].map((name) => name.split('/')[0]!));
    this.#mayHaveOrphans = false;
    const used = foldersOf([...this.#pruned, ...this.#moments].map(({ moment }) => moment));
    // Those of later numbers belong to an interrupted run that this one continues, or to another run, which has just begun.
    return [...top].filter((name) => CHAIN_FOLDER.test(name) && name !== KEY_ID_FILE && !used.has(name) && runOf(name) < this.#nextNumber);
  }

  close(): void {
    this.storage.close();
  }

  #write({ number, moment }: NumberedMoment, options?: { readonly isNew: boolean }): Promise<void> {
    return this.storage.write(fileOf(number), Buffer.from(encodeMoment(fileOf(number), moment, this.cipher)), options);
  }
}

/**
 * Oldest first.
 * @param cipher null for a backup that is not encrypted   @param onDamaged called for each that cannot be read; `isLast` if none after it can
 * @throws as findMoments
 */
export async function readMoments(backup: BackupReader, cipher: ArchiveCipher | null, onDamaged: (one: DamagedMoment, isLast: boolean) => void = () => {}): Promise<Moment[]> {
  const { all, damaged } = await findMoments(backup, cipher);
  for (const one of damaged) onDamaged(one, one.number > all.at(-1)!.number);
  return all.slice(oldestIn(all)).map(({ moment }) => moment);
}

/** The keys that sign the tokens of devices; null if the backup never got any. @throws ClusterRefused if they are missing or damaged */
export async function readSecret(backup: BackupReader, cipher: ArchiveCipher | null, { withoutKeys = false }: Moment): Promise<Uint8Array | null> {
  const secret = await backup.read(SECRET_FILE);
  if (secret !== null) return cipher?.decryptWhole(SECRET_FILE, secret) ?? secret;
  if (withoutKeys) return null;
  throw new ClusterRefused(`${backup.location}/${SECRET_FILE} is missing: without it, all tokens of devices would be refused`);
}

/** Two first runs may begin at the same time, each with a key of its own. @throws ClusterRefused if another one was faster */
async function claim(storage: BackupStorage, { id }: ArchiveCipher): Promise<void> {
  try {
    await orRefuse(storage.location, () => storage.write(KEY_ID_FILE, Buffer.from(id), { isNew: true }));
  } catch (error) {
    const other = await storage.read(KEY_ID_FILE).catch(() => null);
    if (other === null || Buffer.from(other).toString() === id) throw error;
    throw new ClusterRefused(`another backup to ${storage.location} has begun with another key (${Buffer.from(other).toString()}, not ${id}): name the right file with --key, or choose another place`, { cause: error });
  }
}

const digitsOf = (number: number): string => String(number).padStart(6, '0');
const fileOf = (number: number): string => `moment-${digitsOf(number)}.json`;
const oldestIn = (all: readonly NumberedMoment[]): number => Math.max(0, all.findLastIndex(({ moment }) => moment.isOldest));
