/**
 * Incrementally backs up a running node over the network, and verifies every copy. It reconnects if the connection is lost. If a
 * run is interrupted, the next run skips the files that were already copied.
 */
import { createHash } from 'node:crypto';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { type HistoryRecord, PATTERNS, TriptychError, type RingMember } from '@app/contracts';
import { retried } from '@app/runtime';
import { type Cancel, type Clock, RateLimit, repeat, systemClock, systemRandom } from '@app/time';
import { WireClient, type WireIdentity, type WireNetwork } from '@app/wire';
import { firstValueFrom, map } from 'rxjs';
import {
  PIECE_MAX_BYTES,
  type BackupRequest,
  type NodeBackupState,
  type BegunBackup,
  type MarkAnswer,
  type MarkedLog,
} from '../core/backup/backup-messages.js';
import { planCopy, type ChainState, type OfferedCheckpoint, type OfferedSegment } from '../core/backup/copy-plan.js';
import type { Mark } from '../core/backup/mark.js';
import { backgroundCall } from '../node/ask-peer.js';
import { logTrimmed, VerifiedCopies, type CopiedLog } from '../node/backup/copy-files.js';
import type { ArchiveCipher } from './archive-cipher.js';
import { ArchiveFolder } from './archive-folder.js';
import { zstdCompressor } from './zstd-compressor.js';

const ANSWER_TIMEOUT_MS = 10_000;
/** How long a copy waits for an unreachable node. A node that has restarted no longer holds the files. */
const LOST_TIMEOUT_MS = 30_000;
const RETRY_MS = 500;
/** A backup has the lowest CPU priority, so on a busy host its own slowness can make a handshake time out. */
const HANDSHAKES_MAX = 3;
/** Number of chunk requests in flight, enough to hide the latency of a distant node. */
const PIECES_AHEAD = 4;
/**
 * Interval between keepalives to this node while the run is copying other nodes. A node releases its files after five idle
 * minutes (served-backups.ts).
 */
const SIGN_OF_LIFE_MS = 60_000;

export interface RemoteNodeOptions {
  readonly member: Pick<RingMember, 'node' | 'host' | 'port'>;
  /** Must have the role `backup`. */
  readonly identity: WireIdentity;
  readonly network: WireNetwork;
  /** Unique id of this backup run: 1 to 64 letters, digits, underscores or hyphens. */
  readonly run: string;
  /** Rate limit for copying and verification, which reserves disk, network and CPU capacity for client requests. */
  readonly bytesPerSecond: number;
  /** Null if the backup is not encrypted. */
  readonly cipher?: ArchiveCipher | null;
  /** Schedules the keepalives and the rate limit. Defaults to the system clock. */
  readonly clock?: Clock;
}

export interface CopiedFiles extends CopiedLog {
  readonly folder: string;
  /** In replay order. */
  readonly files: readonly { readonly name: string; readonly sizeBytes: number }[];
}

export class RemoteNode {
  readonly #client: WireClient;
  #checkpoints: readonly OfferedCheckpoint[] = [];
  #segments: readonly OfferedSegment[] = [];
  /** For the bytes that are requested or verified. */
  readonly #rate: RateLimit;
  #endSigns: Cancel = () => {};

  private constructor(private readonly options: RemoteNodeOptions) {
    const { member, identity, network } = options;
    this.#rate = new RateLimit(options.bytesPerSecond);
    this.#client = new WireClient({
      address: { host: member.host, port: member.port },
      peer: member.node,
      identity,
      network,
      clock: systemClock,
      random: systemRandom,
    });
  }

  /**
   * Starts a run. Call this before sending the mark, because later checkpoints may contain writes made after the mark.
   * @throws TriptychError
   */
  static begin(options: RemoteNodeOptions): Promise<RemoteNode> {
    return retried(() => RemoteNode.#beginOnce(options), {
      intervalMs: 0,
      attemptsMax: HANDSHAKES_MAX,
      isTemporary: ({ cause }) => cause instanceof TriptychError && 'connectTimeoutMs' in cause.details,
    });
  }

  static async #beginOnce(options: RemoteNodeOptions): Promise<RemoteNode> {
    const node = new RemoteNode(options);
    try {
      node.#checkpoints = (await node.#ask<BegunBackup>({ kind: 'begin', run: options.run })).checkpoints;
      return node;
    } catch (error) {
      node.#client.close();
      throw error;
    }
  }

  /** Returns the state that determines whether this node's copy counts towards a restore point. Rejects with a TriptychError. */
  backupState(): Promise<NodeBackupState> {
    return this.#ask<NodeBackupState>({ kind: 'standing', run: this.options.run });
  }

  /** Like `backupState`, without a run. Resolves to null for 0.4.0, which denies this request to a restore. */
  static stateOf(options: Pick<RemoteNodeOptions, 'member' | 'identity' | 'network'>): Promise<NodeBackupState | null> {
    const node = new RemoteNode({ ...options, run: 'none', bytesPerSecond: Infinity });
    const nullIfDenied = (error: TriptychError): null | Promise<never> =>
      error.code === 'ACCESS_DENIED' ? null : Promise.reject(error);
    return node
      .backupState()
      .catch(nullIfDenied)
      .finally(() => node.#client.close());
  }

  /** Resolves once the node has stored the records. Rejects with a TriptychError, as it does if the node runs 0.4.0. */
  async remember(records: readonly HistoryRecord[]): Promise<void> {
    await this.#ask({ kind: 'remember', run: this.options.run, records });
  }

  /** Tells the node that the backup is complete up to `mark`. Rejects with a TriptychError. */
  async completed(mark: Mark): Promise<void> {
    await this.#ask({ kind: 'completed', run: this.options.run, mark });
  }

  /** Writes a mark to the node's log, and starts sending keepalives. Rejects with a TriptychError. */
  async mark(mark: Mark): Promise<MarkAnswer> {
    const { segments, ...answer } = await this.#ask<MarkedLog>({ kind: 'mark', run: this.options.run, mark });
    this.#segments = segments;
    this.#endSigns();
    this.#endSigns = repeat(
      this.options.clock ?? systemClock,
      () => SIGN_OF_LIFE_MS,
      () => this.#giveSign(),
    );
    return answer;
  }

  /**
   * Copies the files that the backup lacks. Yields each file's size once its copy is verified.
   * @param chain the backup's current chain for this directory, or null if there is none
   * @param folders the destination: `old` if the chain is continued, `new` if a new chain is started
   * @throws TriptychError STORE_RECORD_CORRUPT if a file is damaged, STORE_FAILED if part of the log is missing, a WIRE_* code if
   *   the node became unreachable, or a system error
   */
  async *copy(
    chain: ChainState | null,
    { id }: Pick<Mark, 'id'>,
    folders: { readonly old: string; readonly new: string },
  ): AsyncGenerator<number, CopiedFiles> {
    const plan = planCopy(chain, { checkpoints: this.#checkpoints, segments: this.#segments });
    if (plan === null) throw logTrimmed();
    const folder = plan.beginsChain ? folders.new : folders.old;
    const to = new ArchiveFolder(folder, this.options.cipher ?? null);
    const copies = new VerifiedCopies({ to, compressor: zstdCompressor }, id, plan.beginsChain ? null : chain!.throughLsn);
    const offered = new Map([...this.#checkpoints, ...this.#segments].map(({ name, sizeBytes }) => [name, sizeBytes]));
    const files = plan.names.map((name) => ({ name, sizeBytes: offered.get(name)! }));
    for (const { name, sizeBytes } of files) {
      if (!(await this.#isSame(to, name, sizeBytes))) await this.#copyFile(to, name, sizeBytes);
      await this.#verify(to, copies.verify(name));
      yield sizeBytes;
    }
    return { folder, files, ...copies.log() };
  }

  /** Tells the node to release its files, and disconnects. */
  async close(): Promise<void> {
    this.#endSigns();
    await this.#ask({ kind: 'end', run: this.options.run }).catch(() => {
      // The node releases the files anyway after its idle timeout.
    });
    this.#client.close();
  }

  /** Sends a zero-length read as a keepalive. Errors are ignored, because the next real read reports them. */
  #giveSign(): void {
    const [segment] = this.#segments;
    if (segment !== undefined)
      this.#ask({ kind: 'read', run: this.options.run, name: segment.name, offset: 0, length: 0 }).catch(() => {});
  }

  async #copyFile(to: ArchiveFolder, name: string, sizeBytes: number): Promise<void> {
    const file = to.begin(name);
    try {
      for await (const bytes of this.#pieces(name, sizeBytes)) file.add(bytes);
      file.finish();
    } finally {
      file.close();
    }
  }

  /** Checks whether an interrupted run already copied the file. Compares chunk hashes, and stops at the first mismatch. */
  async #isSame(to: ArchiveFolder, name: string, sizeBytes: number): Promise<boolean> {
    try {
      if (!to.list().includes(name) || to.sizeBytes(name) !== sizeBytes) return false;
      for (let offset = 0; offset < sizeBytes; offset += PIECE_MAX_BYTES) {
        const known = createHash('sha256')
          .update(to.read(name, offset, PIECE_MAX_BYTES))
          .digest();
        if ((await this.#read({ name, offset, known })) !== null) return false;
      }
      return true;
    } catch (error) {
      // The existing copy is damaged, or was encrypted with a different key.
      if (error instanceof TriptychError && error.code === 'STORE_RECORD_CORRUPT') return false;
      throw error;
    }
  }

  async *#pieces(name: string, sizeBytes: number): AsyncGenerator<Uint8Array> {
    const asked: Promise<Uint8Array | null>[] = [];
    for (let offset = 0; offset < sizeBytes || asked.length > 0; offset += PIECE_MAX_BYTES) {
      if (offset < sizeBytes) {
        const piece = this.#read({ name, offset });
        // Prevent an unhandled rejection: the promise is awaited later, or never if an earlier chunk fails.
        piece.catch(() => {});
        asked.push(piece);
      }
      if (asked.length === PIECES_AHEAD || offset + PIECE_MAX_BYTES >= sizeBytes) yield (await asked.shift())!;
    }
  }

  /** Verification decompresses the whole copy. Unthrottled, it would saturate a core that a store node may also use. */
  async #verify(folder: ArchiveFolder, steps: Generator<unknown, void>): Promise<void> {
    let pacedBytes = folder.readBytes;
    for (const _ of steps) {
      const byteCount = folder.readBytes - pacedBytes;
      pacedBytes += byteCount;
      await (byteCount > 0 ? this.#pace(byteCount) : nextIteration());
    }
  }

  /** Waits until the rate limit allows more work, and charges `byteCount` to it. */
  async #pace(byteCount: number): Promise<void> {
    const { clock = systemClock } = this.options;
    const waitMs = this.#rate.reserve(byteCount, clock.monotonicMs());
    await (waitMs >= 1 ? new Promise<void>((resolve) => clock.after(waitMs, resolve)) : nextIteration());
  }

  async #read(piece: {
    readonly name: string;
    readonly offset: number;
    readonly known?: Uint8Array;
  }): Promise<Uint8Array | null> {
    await this.#pace(PIECE_MAX_BYTES);
    const request: BackupRequest = { kind: 'read', run: this.options.run, length: PIECE_MAX_BYTES, ...piece };
    return retried(() => this.#ask(request, copyOfBytes), {
      intervalMs: RETRY_MS,
      timeoutMs: LOST_TIMEOUT_MS,
      isTemporary: isLost,
    });
  }

  /** @param take converts the response before its buffer is reused */
  #ask<Answer>(request: BackupRequest, take = (answer: unknown): Answer => answer as Answer): Promise<Answer> {
    const context = backgroundCall(systemClock, 'backup', ANSWER_TIMEOUT_MS);
    return firstValueFrom(this.#client.call(PATTERNS.backup, request, context).pipe(map(take)));
  }
}

const copyOfBytes = (bytes: unknown): Uint8Array | null => (bytes === null ? null : new Uint8Array(bytes as Uint8Array));

/** Returns true if the node was unreachable, and false if it rejected the request. */
const isLost = (error: unknown): boolean =>
  error instanceof TriptychError && error.code.startsWith('WIRE_') && error.code !== 'WIRE_HANDSHAKE_REFUSED';
