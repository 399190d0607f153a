/** Sends restored rows to one node of a running cluster, in batches of a bounded size (restore-messages.ts). */
import { PATTERNS, TriptychError, type RingMember } from '@app/contracts';
import { retried } from '@app/runtime';
import { systemClock, systemRandom } from '@app/time';
import { WireClient, type WireIdentity, type WireNetwork } from '@app/wire';
import { firstValueFrom } from 'rxjs';
import { PARTS_MAX_COUNT, type RestoreRequest, type NodeRestoreState, type RowPart } from '../core/backup/restore-messages.js';
import { backgroundCall } from '../node/ask-peer.js';

/**
 * A batch is sent once it reaches this size. The last part can make the batch about twice as large, which still fits in a frame.
 */
const BATCH_BYTES = 1024 * 1024;
const INSPECT_TIMEOUT_MS = 5_000;
const MERGE_TIMEOUT_MS = 30_000;
/** How long a batch waits for a node that is unreachable or restarting. */
const LOST_TIMEOUT_MS = 30_000;
const RETRY_MS = 500;

const isTransient = ({ code }: TriptychError): boolean =>
  code.startsWith('WIRE_') || code === 'STORE_DRAINING' || code === 'STORE_NOT_SYNCED';

export class RestoreTarget {
  readonly #client: WireClient;
  #batch: RowPart[] = [];
  #batchBytes = 0;
  /** At most one batch is in flight, which keeps the parts of a row in order and provides back-pressure. */
  #inFlight: Promise<void> = Promise.resolve();
  #isClosed = false;

  /** @param wire the identity must have a role that may write */
  constructor(
    readonly member: Pick<RingMember, 'node' | 'host' | 'port'>,
    wire: { readonly identity: WireIdentity; readonly network: WireNetwork },
  ) {
    const { node: peer, host, port } = member;
    this.#client = new WireClient({ ...wire, address: { host, port }, peer, clock: systemClock, random: systemRandom });
  }

  /** Rejects with a TriptychError. */
  async inspect(activate: readonly string[]): Promise<NodeRestoreState> {
    return (await this.#call({ kind: 'inspect', activate }, INSPECT_TIMEOUT_MS)) as NodeRestoreState;
  }

  /** Adds a part to the next batch. Waits while that batch is full, and rejects if an earlier batch has failed. */
  async add(part: RowPart, epochMark: number): Promise<void> {
    this.#batch.push(part);
    this.#batchBytes += ('record' in part ? part.record : part.difference).length;
    if (this.#batch.length === PARTS_MAX_COUNT || this.#batchBytes >= BATCH_BYTES) await this.#send(epochMark);
  }

  /** Resolves once all added parts are durable on the node. */
  async flush(epochMark: number): Promise<void> {
    if (this.#batch.length > 0) await this.#send(epochMark);
    await this.#inFlight;
  }

  close(): void {
    this.#isClosed = true;
    this.#client.close();
  }

  async #send(epochMark: number): Promise<void> {
    await this.#inFlight;
    this.#inFlight = this.#merge({ kind: 'merge', epochMark, parts: this.#batch });
    // Prevent an unhandled rejection: the promise is awaited by the next call.
    this.#inFlight.catch(() => {});
    this.#batch = [];
    this.#batchBytes = 0;
  }

  async #merge(request: RestoreRequest): Promise<void> {
    try {
      await retried(() => this.#call(request, MERGE_TIMEOUT_MS), {
        intervalMs: RETRY_MS,
        timeoutMs: LOST_TIMEOUT_MS,
        isTemporary: (error) => isTransient(error as TriptychError) && !this.#isClosed,
      });
    } catch (error) {
      const { code, message } = error as TriptychError;
      throw new TriptychError(code, `${this.member.node}: ${message}`, {}, { cause: error });
    }
  }

  #call(request: RestoreRequest, timeoutMs: number): Promise<unknown> {
    return firstValueFrom(this.#client.call(PATTERNS.restore, request, backgroundCall(systemClock, 'restore', timeoutMs)));
  }
}
