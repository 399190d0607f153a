/**
 * Copies what a backup lacks of one node, from another machine, while the node runs. It is NodeCopier over the wire: the same plan, and every copy
 * is verified. A lost connection is made again, and an interrupted run continues with the files that it has not copied.
 */
import { createHash } from 'node:crypto';
import { setImmediate as nextTurn, setTimeout as delay } from 'node:timers/promises';
import { PATTERNS, TriptychError, type RingMember } from '@app/contracts';
import { repeat, systemClock, systemRandom, type Cancel, type Clock } from '@app/time';
import { WireClient, type WireIdentity, type WireNetwork } from '@app/wire';
import { firstValueFrom, map } from 'rxjs';
import {
  PIECE_MAX_BYTES,
  type BackupRequest,
  type BackupStanding,
  type BegunBackup,
  type MarkAnswer,
  type MarkedLog,
} from '../core/backup/backup-messages.js';
import { planCopy, type ChainState, type OfferedCheckpoint, type OfferedSegment } from '../core/backup/copy-plan.js';
import type { Mark } from '../core/backup/mark.js';
import { backgroundCall } from '../node/ask-peer.js';
import { logTrimmed, VerifiedCopies } from '../node/backup/copy-files.js';
import type { ArchiveCipher } from './archive-cipher.js';
import { ArchiveFolder } from './archive-folder.js';
import type { CopiedFiles, PlacedMark } from './node-copier.js';
import { zstdCompressor } from './zstd-compressor.js';

const ANSWER_TIMEOUT_MS = 10_000;
/** For how long a copy waits for a node that cannot be reached. A restarted one no longer holds the files. */
const LOST_TIMEOUT_MS = 30_000;
const RETRY_MS = 500;
/** Pieces asked for before the first has arrived: enough for distant nodes. */
const PIECES_AHEAD = 4;
/** How often a node hears of a run that is copying another one. It lets go of the files after five minutes of silence (served-backups.ts). */
const SIGN_OF_LIFE_MS = 60_000;
/** How long a copy is verified at a stretch, so that the connection stays alive. */
const TURN_MS = 50;

export interface RemoteNodeOptions {
  readonly member: Pick<RingMember, 'node' | 'host' | 'port'>;
  /** With the role `backup`. */
  readonly identity: WireIdentity;
  readonly network: WireNetwork;
  /** Unique for each run of the backup: 1 to 64 letters, digits, _ or - */
  readonly run: string;
  /** The most that is copied, so that requests have the rest of the disk and the network. */
  readonly bytesPerSecond: number;
  /** Null if the backup is not encrypted. */
  readonly cipher?: ArchiveCipher | null;
  /** For the signs of life. Default: the system's. */
  readonly clock?: Clock;
}

export class RemoteNode {
  readonly #client: WireClient;
  #checkpoints: readonly OfferedCheckpoint[] = [];
  #segments: readonly OfferedSegment[] = [];
  /** When the next piece may be asked for, by `performance.now()`. */
  #nextPieceMs = 0;
  #endSigns: Cancel = () => {};

  private constructor(private readonly options: RemoteNodeOptions) {
    const { member, identity, network } = options;
    this.#client = new WireClient({
      address: { host: member.host, port: member.port },
      peer: member.node,
      identity,
      network,
      clock: systemClock,
      random: systemRandom,
    });
  }

  /** To be called before the mark is sent: later checkpoints may have what was written after it. @throws TriptychError, ROUTE_UNKNOWN from an older release */
  static async begin(options: RemoteNodeOptions): Promise<RemoteNode> {
    const node = new RemoteNode(options);
    try {
      node.#checkpoints = (await node.#ask<BegunBackup>({ kind: 'begin', run: options.run })).checkpoints;
      return node;
    } catch (error) {
      node.#client.close();
      throw error;
    }
  }

  /**
   * @returns null if the node runs an earlier release
   * @throws TriptychError
   */
  standing(): Promise<BackupStanding | null> {
    return this.#ask<BackupStanding>({ kind: 'standing', run: this.options.run }).catch(nullIfUnknown);
  }

  /** Tells the node that the backup has everything up to a mark. An earlier release ignores it. @throws TriptychError */
  async completed(mark: Mark): Promise<void> {
    await this.#ask({ kind: 'completed', run: this.options.run, mark }).catch(nullIfUnknown);
  }

  /** @throws TriptychError */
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

  /** As NodeCopier.copy. @throws TriptychError, with a code WIRE_... if the node was lost */
  async *copy(
    chain: ChainState | null,
    { id }: PlacedMark,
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
      await byTurns(copies.verify(name));
      yield sizeBytes;
    }
    return { folder, files, ...copies.log() };
  }

  /** Lets go of the node's files. */
  async close(): Promise<void> {
    this.#endSigns();
    await this.#ask({ kind: 'end', run: this.options.run }).catch(() => {
      // The node does so by itself after a while.
    });
    this.#client.close();
  }

  /** Reads nothing of a file. The next read of a piece reports whatever is wrong. */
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

  /** Whether an interrupted run has copied the file. Sends hashes, and stops at the first difference. */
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
      // It was encrypted with another key, or is damaged.
      if (error instanceof TriptychError && error.code === 'STORE_RECORD_CORRUPT') return false;
      throw error;
    }
  }

  async *#pieces(name: string, sizeBytes: number): AsyncGenerator<Uint8Array> {
    const asked: Promise<Uint8Array | null>[] = [];
    for (let offset = 0; offset < sizeBytes || asked.length > 0; offset += PIECE_MAX_BYTES) {
      if (offset < sizeBytes) {
        const piece = this.#read({ name, offset });
        // It is awaited later, or not at all after another one has failed.
        piece.catch(() => {});
        asked.push(piece);
      }
      if (asked.length === PIECES_AHEAD || offset + PIECE_MAX_BYTES >= sizeBytes) yield (await asked.shift())!;
    }
  }

  async #read(piece: {
    readonly name: string;
    readonly offset: number;
    readonly known?: Uint8Array;
  }): Promise<Uint8Array | null> {
    const nowMs = performance.now();
    const startMs = Math.max(nowMs, this.#nextPieceMs);
    this.#nextPieceMs = startMs + (1_000 * PIECE_MAX_BYTES) / this.options.bytesPerSecond;
    if (startMs > nowMs) await delay(startMs - nowMs);
    for (const untilMs = performance.now() + LOST_TIMEOUT_MS; ; await delay(RETRY_MS)) {
      try {
        return await this.#ask({ kind: 'read', run: this.options.run, length: PIECE_MAX_BYTES, ...piece }, copyOfBytes);
      } catch (error) {
        if (!isLost(error) || performance.now() > untilMs) throw error;
      }
    }
  }

  /** @param take gets the answer before its bytes are used again */
  #ask<Answer>(request: BackupRequest, take = (answer: unknown): Answer => answer as Answer): Promise<Answer> {
    const context = backgroundCall(systemClock, 'backup', ANSWER_TIMEOUT_MS);
    return firstValueFrom(this.#client.call(PATTERNS.backup, request, context).pipe(map(take)));
  }
}

function nullIfUnknown(error: unknown): null {
  if (error instanceof TriptychError && error.code === 'REQUEST_INVALID') return null;
  throw error;
}

const copyOfBytes = (bytes: unknown): Uint8Array | null => (bytes === null ? null : new Uint8Array(bytes as Uint8Array));

/** Whether the node could not be asked, as opposed to refusing. */
const isLost = (error: unknown): boolean =>
  error instanceof TriptychError && error.code.startsWith('WIRE_') && error.code !== 'WIRE_HANDSHAKE_REFUSED';

async function byTurns(steps: Generator<unknown, void>): Promise<void> {
  for (let sinceMs = performance.now(); steps.next().done !== true;) {
    if (performance.now() - sinceMs < TURN_MS) continue;
    await nextTurn();
    sinceMs = performance.now();
  }
}
