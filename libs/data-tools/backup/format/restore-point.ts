/**
 * A restore point records a mark in the nodes' logs, to which the cluster can be restored. It also lists the files that one run
 * copied for that mark.
 */
import path from 'node:path';
import { crc32 } from 'node:zlib';
import { TLS_MODES } from '@app/environment';
import { ID_PATTERN, nodeId, zoneId, type RingMember } from '@app/contracts';
import { missingFor, replicaSets, ringOf } from '@app/store';
import type { ArchiveCipher } from '@app/store/adapters';
import { z } from 'zod';
import { CommandError } from '@app/terminal';

const FORMAT = 1;
/** The format of an encrypted file. Its decrypted content is a restore point of format 1. */
const ENCRYPTED_FORMAT = 2;
/** The same two formats for a cluster with field updates. Older releases reject them, and would skip updated rows as damaged. */
const WITH_UPDATES = { plain: 3, encrypted: 4 } as const;
const WITH_UPSERTS = { plain: 5, encrypted: 6 } as const;
/** The same for data format 11. 0.4.0 would miss erasure records, and restore erased users. */
const WITH_OVERFLOW = { plain: 7, encrypted: 8 } as const;

const name = z.string().regex(ID_PATTERN);
const chainPart = z.object({
  node: name,
  /** The id of the node's data directory. */
  directory: z.string(),
  folder: name,
  /** The `sentAtMs` of the chain's first mark. */
  beganAtMs: z.int().optional(),
  /** The files that this run added, in replay order. The oldest restore point lists all files of the chain. */
  files: z.array(z.object({ name: z.string().regex(/^(log|checkpoint)-\d{16}$/), sizeBytes: z.int() })),
  /**
   * The number and total size of the chain's files so far, so that the next run need not add them up. Earlier releases omit this
   * field, or its `checksumOf` the files.
   */
  chainSize: z.object({ fileCount: z.int(), sizeBytes: z.int(), checksum: z.int().optional() }).optional(),
  throughLsn: z.int(),
  markLsn: z.int(),
  /** The chain can restore the node's state at any time after the log batch with this sequence number (LSN). */
  sinceLsn: z.int(),
  /** Whether the node had every write that it had acknowledged. If not, other nodes must have the mark too. */
  isComplete: z.boolean(),
});
const member = z.object({
  node: name.transform(nodeId),
  zone: name.transform(zoneId),
  region: name,
  host: z.string(),
  port: z.int(),
  weight: z.number(),
  place: name.transform(nodeId).optional(),
});
const application = z.object({
  application: name,
  read: z.array(name).readonly(),
  write: z.array(name).readonly(),
  privacy: z.boolean(),
});
const restorePointSchema = z.object({
  format: z.literal([FORMAT, WITH_UPDATES.plain, WITH_UPSERTS.plain, WITH_OVERFLOW.plain]),
  /** Set if the cluster had activated field updates. */
  hasUpdates: z.boolean().optional(),
  hasUpserts: z.boolean().optional(),
  hasOverflow: z.boolean().optional(),
  clusterId: name,
  release: z.string().nullable(),
  /** `sentAtMs` uses the clock of the host that made the backup, unless the store nodes outvoted it (clock-error.ts). */
  mark: z.object({ id: z.string(), sentAtMs: z.int() }),
  zones: z.int().min(1),
  nodesPerZone: z.int().min(1),
  epoch: z.int(),
  replicationFactor: z.int().min(1),
  /** The TLS mode between processes; absent if TLS was off. */
  tls: z.enum(TLS_MODES).optional(),
  /** The content of auth.key (local-issuer.ts), so that access control remains enabled after a restore. */
  authKey: z.string().optional(),
  /** The rights of the applications' credentials, without their keys. Releases up to 0.4.0 drop this field. */
  applications: z.array(application).readonly().optional(),
  /** The data directory of a local cluster, where a restore looks for later erasures. */
  dataDirectory: z.string().optional(),
  /** Set if this run had no access to the keys that sign session tokens. An earlier run may have stored the keys. */
  withoutKeys: z.boolean().optional(),
  /** The `--every` of the continuous backup that added this restore point. */
  everyMs: z.int().optional(),
  /** Set if the earlier restore points were pruned. Any that still exist are ignored. */
  isOldest: z.boolean().optional(),
  /** The folders in which a run has found damage. No run continues them. Releases up to 0.4.0 drop this field. */
  damagedFolders: z.array(name).optional(),
  /** The hour since 1970 up to which files have been reread (find-damage.ts). Releases up to 0.4.0 drop this field. */
  checkedHour: z.int().optional(),
  /** The id of the cluster's record of this backup (history/origin.ts), and this point's number. Releases up to 0.4.0 drop it. */
  history: z.object({ id: name, number: z.int() }).optional(),
  /** Set by `--take-over`. No earlier chain may be continued. */
  isTakeOver: z.boolean().optional(),
  /** The first and last numbers of each series of another cluster's restore points. Every later run repeats them, except one of 0.4.0. */
  ignored: z.array(z.tuple([z.int(), z.int()])).optional(),
  /** All store nodes; during a membership change, the old members. Nodes that missed the mark are not in `nodes`. */
  members: z.array(member),
  nodes: z.array(chainPart),
});

const encryptedSchema = z.object({
  format: z.literal([ENCRYPTED_FORMAT, WITH_UPDATES.encrypted, WITH_UPSERTS.encrypted, WITH_OVERFLOW.encrypted]),
  /** The id of the key. */
  key: z.string(),
  /** Base64. */
  moment: z.string(),
});

/** A restore point file is corrupt, as opposed to needing another key or release. */
export class RestorePointDamaged extends CommandError {}

export type ChainPart = Readonly<z.infer<typeof chainPart>>;
export type RestorePoint = Readonly<z.infer<typeof restorePointSchema>>;

/** Sums up the names and sizes of files, in any order. */
export const checksumOf = (files: ChainPart['files'], earlier = 0): number =>
  files.reduce((sum, { name, sizeBytes }) => (sum + crc32(`${name} ${sizeBytes}`)) >>> 0, earlier);

export const isIgnored = (number: number, ignored: RestorePoint['ignored'] = []): boolean =>
  ignored.some(([first, last]) => first <= number && number <= last);

export const timeOf = (ms: number): string => new Date(ms).toISOString();

/** Whether the chain of `part` can also restore the node's state at the mark of an earlier part. */
export const goesBackTo = ({ directory, sinceLsn }: ChainPart, earlier: ChainPart | undefined): boolean =>
  earlier?.directory === directory && sinceLsn < earlier.markLsn;

/**
 * Returns a function that checks whether a set of nodes has every acknowledged write. The function returns null if so, and
 * otherwise the missing replicas.
 */
export function missingReplicas(ring: { readonly members: readonly RingMember[]; readonly replicationFactor: number }) {
  const { sets } = replicaSets(ringOf(ring.members, ring.replicationFactor));
  return (nodes: readonly { readonly node: string }[]) => missingFor(sets, new Set(nodes.map(({ node }) => node)));
}

/**
 * @param file the path of the file that `text` was read from
 * @param cipher null for a backup that is not encrypted
 * @throws RestorePointDamaged, or CommandError if the file does not match the key or has a newer format
 */
export function decodeRestorePoint(file: string, text: string, cipher: ArchiveCipher | null): RestorePoint {
  const content: unknown = decoded(file, () => JSON.parse(text));
  const { format } = (content ?? {}) as { format?: unknown };
  const backup = path.dirname(file);
  if (typeof format === 'number' && format > WITH_OVERFLOW.encrypted) {
    const formats = `format ${format}; this release reads ${WITH_OVERFLOW.encrypted}`;
    throw new CommandError(`${file} was written by a newer release (${formats}): use that release`);
  }
  if (!encryptedSchema.shape.format.safeParse(format).success) {
    if (cipher === null) return decoded(file, () => restorePointSchema.parse(content));
    // Accepting plaintext would let someone without the key replace the lists.
    throw new CommandError(`${backup} is not encrypted: omit --key-file and TRIPTYCH_BACKUP_KEY, or choose another location`);
  }
  const { key, moment } = decoded(file, () => encryptedSchema.parse(content));
  if (cipher === null) throw new CommandError(`${backup} is encrypted: specify its key with --key-file or TRIPTYCH_BACKUP_KEY`);
  if (cipher.id !== key)
    throw new CommandError(
      `${backup} is encrypted with a different key (${key}, not ${cipher.id}): specify the right key with --key-file`,
    );
  const plain = () => Buffer.from(cipher.decryptWhole(path.basename(file), Buffer.from(moment, 'base64')));
  return decoded(file, () => restorePointSchema.parse(JSON.parse(plain().toString())));
}

/** Reports any error from `decode` as damage. */
function decoded<T>(file: string, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    const issue = error instanceof z.ZodError ? error.issues[0] : undefined;
    const reason = issue ? `${issue.path.join('.')}: ${issue.message}` : (error as Error).message;
    throw new RestorePointDamaged(`${file} is damaged: ${error instanceof SyntaxError ? 'it is not JSON' : reason}`, {
      cause: error,
    });
  }
}

function formatsOf({ hasOverflow, hasUpserts, hasUpdates }: RestorePoint): Readonly<Record<'plain' | 'encrypted', number>> {
  if (hasOverflow) return WITH_OVERFLOW;
  if (hasUpserts) return WITH_UPSERTS;
  return hasUpdates ? WITH_UPDATES : { plain: FORMAT, encrypted: ENCRYPTED_FORMAT };
}

/** @param name the file name, to which the ciphertext is bound */
export function encodeRestorePoint(name: string, point: RestorePoint, cipher: ArchiveCipher | null): string {
  const formats = formatsOf(point);
  if (cipher === null) return textOf({ ...point, format: formats.plain });
  const encrypted = cipher.encryptWhole(name, Buffer.from(JSON.stringify(point)));
  return textOf({ format: formats.encrypted, key: cipher.id, moment: encrypted.toString('base64') });
}

const textOf = (content: object): string => `${JSON.stringify(content, null, 2)}\n`;
