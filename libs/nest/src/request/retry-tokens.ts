/**
 * Opens and seals the retry tokens of one request. A token is returned when the outcome of a write is unknown, and the client sends
 * it with the retry, to any gateway. Several tokens are separated by commas. libs/contracts/list-store defines them.
 *
 * The token of a single write travels in the `Retry-Token` header. That of a batch or clear travels in the `retryToken` field of the
 * bodies, and also in the header if it is short enough. It is bound to the `device` of the body as well as to the caller.
 */
import {
  openBatchToken,
  openRetryToken,
  type PendingBatch,
  type PendingWrite,
  sealBatchToken,
  sealRetryToken,
  type SealSecret,
} from '@app/list-store';
import { openFor, ownerOf, ownersOf, type Sender } from '../access/owners.js';

/** By default, nginx accepts 4 KiB of response headers. */
export const BATCH_HEADER_MAX_LENGTH = 2 * 1024;

interface Opened {
  readonly writes: readonly PendingWrite[];
  readonly batches: readonly PendingBatch[];
}

const NONE: Opened = { writes: [], batches: [] };

export class RetryTokens {
  constructor(
    private readonly sender: Sender & { readonly body: any },
    private readonly secrets: readonly SealSecret[],
  ) {}

  /**
   * @param isForBatch whether to read the body too, which has the newer token if the client sends both
   * @throws RETRY_TOKEN_INVALID
   */
  open(isForBatch = false): Opened {
    const { sender, secrets } = this;
    const inBody = isForBatch && sender.body?.retryToken;
    const text = inBody || sender.headers['retry-token'];
    if (!text) return NONE;
    const opened = { writes: [] as PendingWrite[], batches: [] as PendingBatch[] };
    for (const token of new Set(
      String(text)
        .split(',')
        .map((part) => part.trim()),
    )) {
      try {
        opened.batches.push(openFor(ownersOf(sender), (owner) => openBatchToken(token, this.#holder(owner), secrets)));
      } catch (error) {
        if (inBody) throw error;
        opened.writes.push(openFor(ownersOf(sender), (owner) => openRetryToken(token, owner, secrets)));
      }
    }
    return opened;
  }

  /** Returns null if the batch is too large for a token. */
  sealBatch(batch: PendingBatch): string | null {
    return sealBatchToken(batch, this.#holder(ownerOf(this.sender.caller.principal)), this.secrets);
  }

  /** Returns the value of the header, which is empty if there is no token. A write that is too large for a token is left out. */
  header(writes: readonly PendingWrite[] = [], batchTokens = ''): string {
    const tokens = writes.map((write) => sealRetryToken(write, ownerOf(this.sender.caller.principal), this.secrets));
    return [...tokens, batchTokens.length <= BATCH_HEADER_MAX_LENGTH && batchTokens].filter(Boolean).join(',');
  }

  #holder(owner: string): string {
    return JSON.stringify([owner, this.sender.body?.device ?? null]);
  }
}
