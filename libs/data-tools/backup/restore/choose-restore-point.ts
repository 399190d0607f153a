/**
 * Chooses what to restore. Each run of a backup adds a restore point. A time between two restore points can also be restored,
 * provided that enough nodes appear in both. The logs of those nodes show what had been written by the requested time
 * (core/backup/time-cut.ts in libs/store).
 */
import { rmSync } from 'node:fs';
import path from 'node:path';
import type { Erasure } from '@app/privacy';
import type { ArchiveCipher, ArchivedChain } from '@app/store/adapters';
import { CommandError } from '@app/terminal';
import { readKey } from '../format/backup-key.js';
import type { BackupReader } from '../storage/backup-storage.js';
import { goesBackTo, missingReplicas, timeOf, type ChainPart, type RestorePoint } from '../format/restore-point.js';
import { readHistory } from '../format/read-restore-points.js';
import { readerOf } from '../storage/storage-at.js';

export interface Choice {
  readonly point: RestorePoint;
  /** On the clock of the host that made the backup. */
  readonly atMs: number;
  readonly chains: readonly ArchivedChain[];
  /** Whether the remaining chains have every acknowledged write if these folders are skipped. */
  readonly canLack: (folders: ReadonlySet<string>) => boolean;
}

type Pair = readonly [RestorePoint, RestorePoint | undefined];
type ChainFiles = Pick<ArchivedChain, 'folder' | 'names'>;

export interface OpenedBackup extends Omit<Choice, 'chains' | 'canLack'>, Pick<BackupSource, 'onIncomplete'> {
  readonly files: BackupReader;
  /** Returns the chains, ready to be read. Chains in a bucket are downloaded into `scratch`, one at a time. */
  readonly chainsIn: (scratch: string) => ArchivedChain[];
  /** Like `chainsIn`, but for an arbitrary list of files from one folder. */
  readonly place: <Chain extends ChainFiles>(chain: Chain, scratch: string) => Chain & Omit<ArchivedChain, 'mark'>;
  /**
   * Skips a chain that turns out to be damaged. Throws `damage` if some rows of that chain may be missing from the other chains.
   */
  readonly leaveOut: (chain: Pick<ArchivedChain, 'folder'>, damage: Error) => void;
  /** Null if the backup is not encrypted. */
  readonly cipher: ArchiveCipher | null;
  /** All restore points, oldest first. */
  readonly points: readonly RestorePoint[];
  /** Opens another of the restore points. Throws like `openBackup`. */
  readonly at: (point: RestorePoint) => Promise<OpenedBackup>;
  /** The erasure records from outside the restored state. */
  readonly erasures: readonly ErasureSource[];
  /** Whether a cluster or a saved file has supplied the erasures since the latest restore point. */
  readonly knowsLaterErasures: boolean;
}

export interface ErasureSource {
  /** Describes the source in the output, such as "the running cluster". */
  readonly name: string;
  /** Can be iterated several times. */
  readonly erasures: Iterable<Erasure>;
  /** Set if the source is the backup's latest restore point, which then need not be read again. */
  readonly isLatestPoint?: true;
  /** Set if the source is a saved file, which may be older than the backup. */
  readonly isFile?: true;
  /** Set if the source is a cluster other than the one that was backed up, and so may not know of that cluster's erasures. */
  readonly isOtherCluster?: true;
  /** Set if the source may hold only some of its cluster's records. */
  readonly isPartial?: true;
}

export interface BackupSource {
  /** A path, or s3://BUCKET/PREFIX. */
  readonly backup: string;
  /** In ms since 1970, on the clock of the host that made the backup; null for the latest restore point. */
  readonly atMs: number | null;
  /** Null or absent if the backup is not encrypted. */
  readonly keyFile?: string | null;
  /**
   * By default, a time just after a restore point selects the restore point itself. If this is set, the logs are instead
   * truncated at exactly that time, where possible.
   */
  readonly isExact?: boolean;
  /** The option that supplied the time, for the advice in error messages. Default: `--at`. */
  readonly timeOption?: string;
  /** Called after a warning that a row or some erasure records cannot be read. Everything else is still read. */
  readonly onIncomplete?: (() => void) | undefined;
  /** Called with all restore points and the chosen one, before any list is read. Rejects to stop the command. */
  readonly checkOrigin?: ((points: readonly RestorePoint[], chosen: RestorePoint) => Promise<void>) | undefined;
  /** Erasure records to apply, in addition to those in the backup. */
  readonly erasures?: readonly ErasureSource[];
  /** Reads the erasure records of the cluster that was backed up, if that cluster still exists. */
  readonly erasuresOfOrigin?: (origin: Pick<RestorePoint, 'clusterId' | 'dataDirectory'>) => Promise<readonly ErasureSource[]>;
}

/**
 * Chooses what to restore, and checks that the files exist.
 * @param warn receives warnings about damaged files that are not needed, and about missing erasure records
 * @throws CommandError if the backup does not cover the time, lacks a required file, or needs a different key
 */
export async function openBackup(source: BackupSource, warn: (line: string) => void): Promise<OpenedBackup> {
  const { backup, atMs, keyFile = null, timeOption = '--at' } = source;
  const cipher = keyFile === null ? null : await readKey(keyFile);
  const files = readerOf(backup);
  const { all, damaged, points } = await readHistory(files, cipher);
  if (all.length === 0 && damaged.length > 0) throw damaged[0]!.damage;
  const lastMs = points.at(-1)?.mark.sentAtMs ?? 0;
  for (const { damage, number } of damaged) {
    // The time of a damaged restore point is unknown, so it may be the requested one.
    if (number > all.at(-1)!.number && (atMs === null || atMs > lastMs)) {
      const advice = `The latest readable restore point is ${timeOf(lastMs)}: select it with ${timeOption}`;
      throw new CommandError(`${damage.message}. ${advice}`, { cause: damage });
    }
    warn(`${damage.message}; skipping this restore point`);
  }
  const choice = chooseRestorePoint(points, atMs, backup, source);
  await source.checkOrigin?.(points, choice.point);
  const erasures = [...((await source.erasuresOfOrigin?.(points.at(-1)!)) ?? []), ...(source.erasures ?? [])];
  const later = erasures.filter(({ isOtherCluster }) => !isOtherCluster);
  if (later.length === 0) {
    warn(
      `Users who were erased after ${timeOf(lastMs)}, the latest restore point, may be included, because neither the cluster ` +
        'that was backed up nor a saved file supplied erasure records. To leave them out, run `triptych restore` or ' +
        '`triptych export` with --erasures FILE (from `triptych users erasures --save`), or on a machine that has a context for ' +
        'that cluster while it is running.',
    );
  }
  const knowsLaterErasures = later.some(({ isPartial }) => !isPartial);
  return opened(choice, { files, cipher, points, erasures, knowsLaterErasures, onIncomplete: source.onIncomplete }, warn);
}

async function opened(
  { canLack, chains, ...chosen }: Choice,
  backup: Pick<OpenedBackup, 'files' | 'cipher' | 'points' | 'erasures' | 'knowsLaterErasures' | 'onIncomplete'>,
  warn: (line: string) => void,
): Promise<OpenedBackup> {
  const { files, cipher, points } = backup;
  const lost = new Set<string>();
  const leaveOut = (chain: Pick<ArchivedChain, 'folder'>, damage: Error): void => {
    const folder = path.basename(chain.folder);
    lost.add(folder);
    if (!canLack(lost)) throw damage;
    warn(`skipping ${folder}, because other nodes have the same lists: ${damage.message}`);
  };
  await checkFiles(chains, { files, points, cipher, leaveOut });
  const place: OpenedBackup['place'] = (chain, scratch) => ({ ...placed(files, chain, scratch), cipher });
  const chainsIn = (scratch: string): ArchivedChain[] =>
    chains.filter(({ folder }) => !lost.has(folder)).map((chain) => place(chain, scratch));
  // Damage in another restore point matters only if it makes that point unreadable.
  const at: OpenedBackup['at'] = (point) => opened(whole(points, point), backup, () => {});
  return { ...chosen, ...backup, chainsIn, place, leaveOut, at };
}

function placed<Chain extends ChainFiles>(files: BackupReader, chain: Chain, scratch: string): Chain {
  if (files.fetch === undefined) return { ...chain, folder: path.join(files.location, chain.folder) };
  const folder = path.join(scratch, chain.folder);
  const fetch = async (): Promise<() => void> => {
    await files.fetch?.(chain.folder, chain.names, folder);
    return () => rmSync(folder, { recursive: true });
  };
  return { ...chain, folder, fetch };
}

/** A time within this interval after a restore point selects that point. */
const SAME_MS = 1_000;

/**
 * @param atMs null for the latest restore point
 * @throws CommandError if that time cannot be restored; the message names times that can
 */
export function chooseRestorePoint(
  points: readonly RestorePoint[],
  atMs: number | null,
  backup: string,
  { isExact = false, timeOption = '--at' }: Pick<BackupSource, 'isExact' | 'timeOption'> = {},
): Choice {
  if (points.length === 0) throw new CommandError(`${backup} is not a backup, or has no complete restore point`);
  if (atMs === null) return whole(points, points.at(-1)!);
  const same = pointAt(points, atMs);
  if (same?.mark.sentAtMs === atMs) return whole(points, same);
  // A time after the last restore point is never rounded down to it, because the backup knows nothing about later writes.
  if (same === undefined || same === points.at(-1)) return cutAt(points, atMs, backup, timeOption);
  try {
    if (isExact) return cutAt(points, atMs, backup, timeOption);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
  }
  return whole(points, same);
}

function whole(points: readonly RestorePoint[], point: RestorePoint): Choice {
  const complete = point.nodes.filter(({ isComplete }) => isComplete);
  return { point, atMs: point.mark.sentAtMs, chains: chainsAt(points, point), canLack: withoutFolders(point, complete) };
}

/** Like `chooseRestorePoint`, for a time between two restore points. */
function cutAt(points: readonly RestorePoint[], atMs: number, backup: string, timeOption: string): Choice {
  const timeAt = ({ mark }: RestorePoint): string => timeOf(mark.sentAtMs);
  const periodOf = ([from, to]: Pair): string => (to ? `between ${timeAt(from)} and ${timeAt(to)}` : `after ${timeAt(from)}`);
  const pairs = pairsAround(points, atMs);
  if (pairs.length === 0)
    throw new CommandError(
      `the earliest restore point in ${backup} is ${timeAt(points[0]!)}: choose that or a later time with ${timeOption}`,
    );
  if (pairs.length > 1) {
    const ambiguity = `the clock of the backup host went backwards, so ${timeOf(atMs)} can be ${pairs.map(periodOf).join(', or ')}`;
    throw new CommandError(`${ambiguity}: choose one of these restore points with ${timeOption}`);
  }
  const [point, next] = pairs[0]!;
  if (next === undefined) {
    const range = `${backup} can be restored up to ${timeAt(point)}, but not to ${timeOf(atMs)}`;
    throw new CommandError(`${range}: choose an earlier time, or run a backup first`);
  }

  const cuttable = next.nodes.filter((part) => goesBackTo(part, partOf(point, part.node)));
  const wasComplete = ({ node, isComplete }: ChainPart): boolean => isComplete && partOf(point, node)?.isComplete === true;
  const complete = cuttable.filter(wasComplete);
  // Check the members of both restore points. If a membership change ended between them, earlier writes are on the old replicas,
  // and later writes are on the new ones.
  const coverages = [withoutFolders(point, complete), withoutFolders(next, complete)];
  const canLack: Choice['canLack'] = (folders) => coverages.every((covers) => covers(folders));
  // A membership change advances the epoch by two. If the epochs differ by two or more, an entire change may have happened
  // between the restore points without either of them recording it.
  const isSameChange = next.epoch - point.epoch < 2;
  const hasSameMembers = isSameChange && JSON.stringify(next.members) === JSON.stringify(point.members);
  if (!isSameChange || !canLack(new Set())) {
    const wereUp = next.nodes.filter((part) => wasComplete(part) && part.directory === partOf(point, part.node)?.directory);
    const why = !hasSameMembers
      ? 'the members of the cluster changed'
      : withoutFolders(next, wereUp)(new Set())
        ? 'nodes trimmed their logs before they were backed up (back up more often)'
        : 'too few nodes stayed available and up to date';
    throw new CommandError(`${periodOf([point, next])}, ${why}: choose one of these two times with ${timeOption}`, {
      cause: { reasonCode: 'time-not-restorable' },
    });
  }
  const cut = { after: point.mark, before: next.mark, atMs };
  const cutChains = chainsAt(points, next)
    .filter(({ folder }) => cuttable.some((part) => part.folder === folder))
    .map((chain) => ({ ...chain, cut }));
  const others = chainsAt(points, point).filter(({ folder }) => !cuttable.some(({ node }) => nodeOf(points, folder) === node));
  return { point, atMs, chains: [...cutChains, ...others], canLack };
}

/** @param complete the nodes that had all their acknowledged writes at that time */
function withoutFolders(point: RestorePoint, complete: readonly ChainPart[]): Choice['canLack'] {
  const missing = missingReplicas(point);
  return (folders) => missing(complete.filter(({ folder }) => !folders.has(folder))) === null;
}

/** Returns the restore point that a time selects, if any. */
function pointAt(points: readonly RestorePoint[], atMs: number): RestorePoint | undefined {
  const close = points.filter(({ mark }) => mark.sentAtMs <= atMs && atMs - mark.sentAtMs < SAME_MS);
  const sentAtMs = close.reduce((latest, { mark }) => Math.max(latest, mark.sentAtMs), -Infinity);
  return close.findLast(({ mark }) => mark.sentAtMs === sentAtMs);
}

/**
 * Returns the pairs of consecutive restore points that may enclose a time. The last restore point is paired with undefined.
 *
 * Several pairs can match if the clock jumped backwards. For a pair that spans such a jump, it is unknown how far the clock had
 * advanced before it jumped. The upper bound is then taken from the next restore point at which the clock had caught up with the
 * first of the pair.
 */
function pairsAround(points: readonly RestorePoint[], atMs: number): Pair[] {
  const timeAt = (index: number): number => points[index]?.mark.sentAtMs ?? Infinity;
  return points.flatMap((point, index) => {
    const [fromMs, toMs] = [timeAt(index), timeAt(index + 1)];
    const wentBack = toMs < fromMs;
    const endMs = wentBack
      ? (points.slice(index + 2).find(({ mark }) => mark.sentAtMs >= fromMs)?.mark.sentAtMs ?? Infinity)
      : toMs;
    return Math.min(fromMs, toMs) <= atMs && atMs < endMs ? [[point, points[index + 1]] as const] : [];
  });
}

/**
 * Returns the chain of each member at a restore point. If a node missed that restore point's mark, its chain ends at the last
 * mark that the node wrote.
 */
export function chainsAt(points: readonly RestorePoint[], at: RestorePoint): ArchivedChain[] {
  const until = points.slice(0, points.indexOf(at) + 1);
  return at.members.flatMap(({ node }) => {
    const last = until.findLast((point) => partOf(point, node) !== undefined);
    if (last === undefined) return [];
    const { folder } = partOf(last, node)!;
    return [{ folder, names: partsIn(until, folder).flatMap(({ files }) => files.map(({ name }) => name)), mark: last.mark.id }];
  });
}

/** Detects missing and truncated files before a long restore starts. Their content is verified when they are read. */
async function checkFiles(
  chains: readonly ArchivedChain[],
  backup: Pick<OpenedBackup, 'files' | 'points' | 'cipher' | 'leaveOut'>,
) {
  const { files, points, cipher, leaveOut } = backup;
  const storedBytes = (sizeBytes: number): number => cipher?.storedBytes(sizeBytes) ?? sizeBytes;
  const sizes = new Map(
    points.flatMap(({ nodes }) =>
      nodes.flatMap((part) => part.files.map((file) => [`${part.folder}/${file.name}`, storedBytes(file.sizeBytes)])),
    ),
  );
  for (const chain of chains) {
    const present = await files.list(`${chain.folder}/`);
    const name = chain.names.map((file) => `${chain.folder}/${file}`).find((file) => present.get(file) !== sizes.get(file));
    if (name === undefined) continue;
    const [found, expected] = [present.get(name), sizes.get(name)];
    const damage =
      found === undefined
        ? `incomplete: ${files.location}/${name} is missing`
        : `damaged: ${files.location}/${name} has ${found} bytes instead of ${expected}`;
    leaveOut(chain, new CommandError(`the backup is ${damage}`));
  }
}

const partOf = ({ nodes }: RestorePoint, node: string): ChainPart | undefined => nodes.find((part) => part.node === node);
const partsIn = (points: readonly RestorePoint[], folder: string): ChainPart[] =>
  points.flatMap(({ nodes }) => nodes.filter((part) => part.folder === folder));
const nodeOf = (points: readonly RestorePoint[], folder: string): string | undefined => partsIn(points, folder)[0]?.node;
