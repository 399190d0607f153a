/**
 * Tracks the writes of one request that must be resumed instead of repeated: those for which the client sent a retry token, and
 * those whose outcome is unknown. Repeating such a write as a new operation could restore an item that was removed in the meantime.
 *
 * Tokens travel in the `Retry-Token` header, separated by commas. Those of batches and clears travel in the `retryToken` field of the
 * bodies, and also in the header if they are short enough. libs/contracts/list-store defines the tokens.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { catchError, type Observable, tap } from 'rxjs';
import { type RowKey, TriptychError } from '@app/contracts';
import {
  type BatchItems,
  isUncertainBatch,
  openBatchToken,
  openRetryToken,
  type PendingBatch,
  type PendingWrite,
  requestHashOf,
  sealBatchToken,
  sealRetryToken,
  type SealSecret,
} from '@app/list-store';
import type { Caller } from '../access/caller.js';
import { openFor, ownerOf } from '../access/owners.js';

/** The part of a body that a batch's token depends on. */
type BatchFields = { readonly retryToken?: string; readonly device?: unknown } | null | undefined;

/** By default, nginx accepts 4 KiB of response headers. */
export const BATCH_HEADER_MAX_LENGTH = 2 * 1024;

export interface TokenSender {
  readonly caller: Caller;
  readonly headers: IncomingHttpHeaders;
  /** Node's own request. */
  readonly raw?: object;
  readonly owners: () => Iterable<string>;
  /** The body is read late, because a hook can create the context before the body has been parsed. */
  readonly request: { readonly body?: unknown };
  readonly secrets: readonly SealSecret[];
}

interface Entry<Pending> {
  readonly pending: Pending;
  /** `settled` means that a later attempt succeeded in this request. */
  state: 'sent' | 'uncertain' | 'settled';
}

const keyOf = ({ table, row }: RowKey, item = ''): string => `${table}/${row}/${item}`;

export class RetriedWrites {
  readonly #writes = new Map<string, Entry<PendingWrite>>();
  readonly #batches = new Map<string, Entry<PendingBatch>>();
  /** The rows that this request has cleared anew. That undid the writes of its earlier attempts, so they must run again. */
  readonly #cleared = new Set<string>();
  #hasReadBody = false;

  /**
   * @param isDirect whether the request has only one write, which must then match the client's token
   * @throws RETRY_TOKEN_INVALID
   */
  constructor(
    private readonly sender: TokenSender | undefined,
    private readonly isDirect: boolean,
  ) {
    for (const token of tokensIn(sender?.headers['retry-token'])) {
      try {
        this.#openBatch(token);
      } catch {
        const pending = openFor(sender!.owners(), (owner) => openRetryToken(token, owner, sender!.secrets));
        this.#writes.set(keyOf(pending, pending.item), { pending, state: 'sent' });
      }
    }
  }

  /** Returns the write that the next write of this item must resume or supersede, if any. */
  pendingOf(row: RowKey, item: string): PendingWrite | undefined {
    return this.#pendingIn(this.#writes.get(keyOf(row, item)), row);
  }

  recordSuccess(row: RowKey, item: string): void {
    const entry = this.#writes.get(keyOf(row, item));
    if (entry !== undefined) entry.state = 'settled';
  }

  recordUncertain(pending: PendingWrite): void {
    this.#writes.set(keyOf(pending, pending.item), { pending, state: 'uncertain' });
  }

  /** See `CallScope.resumeBatch`. */
  resumeBatch<T>(batch: RowKey & BatchItems, write: (pending: PendingBatch | undefined) => Observable<T>): Observable<T> {
    if (!this.#hasReadBody)
      for (const token of tokensIn((this.sender?.request.body as BatchFields)?.retryToken)) this.#openBatch(token);
    this.#hasReadBody = true;
    const key = requestHashOf(batch).join();
    const entry = this.#batches.get(key);
    const pending = this.#pendingIn(entry, batch);
    return write(pending).pipe(
      tap(() => {
        if (entry !== undefined) entry.state = 'settled';
        if (pending === undefined && batch.add === undefined) this.#cleared.add(keyOf(batch));
      }),
      catchError((cause: unknown) => {
        if (!(cause instanceof TriptychError) || cause.about === 'request') throw cause;
        const uncertain = isUncertainBatch(cause) ? { pending: cause.pending, seen: cause.seen } : undefined;
        if (uncertain) this.#batches.set(key, { pending: uncertain.pending, state: 'uncertain' });
        const retryToken = this.#batchTokens();
        if (retryToken === '') throw cause;
        throw Object.assign(new TriptychError(cause.code, cause.message, { ...cause.details, retryToken }, { cause }), uncertain);
      }),
    );
  }

  /**
   * Returns the `Retry-Token` header, or an empty string. A retry repeats the whole request, so it needs the settled writes too. A
   * write that is too large for a token is left out.
   */
  header(hasFailed: boolean, withBatches: boolean): string {
    const { caller, secrets } = this.sender!;
    const writes = [...this.#writes.values()];
    if (!hasFailed && [...writes, ...this.#batches.values()].every(({ state }) => state !== 'uncertain')) return '';
    const tokens = writes.map(({ pending }) => sealRetryToken(pending, ownerOf(caller.principal), secrets));
    const batches = withBatches ? this.#batchTokens() : '';
    return [...tokens, batches.length <= BATCH_HEADER_MAX_LENGTH && batches].filter(Boolean).join(',');
  }

  #pendingIn<Pending>(entry: Entry<Pending> | undefined, row: RowKey): Pending | undefined {
    if (
      entry === undefined &&
      this.isDirect &&
      [...this.#writes.values(), ...this.#batches.values()].some(({ state }) => state === 'sent')
    )
      throw new TriptychError('RETRY_TOKEN_INVALID', 'the retry token belongs to another request');
    return entry?.state === 'uncertain' || (entry?.state === 'sent' && !this.#cleared.has(keyOf(row)))
      ? entry.pending
      : undefined;
  }

  #openBatch(token: string): void {
    const pending = openFor(this.sender!.owners(), (owner) => openBatchToken(token, this.#holder(owner), this.sender!.secrets));
    this.#batches.set(pending.requestHash.join(), { pending, state: 'sent' });
  }

  #batchTokens(): string {
    const { sender } = this;
    if (sender === undefined) return '';
    const holder = this.#holder(ownerOf(sender.caller.principal));
    return [...this.#batches.values()].flatMap(({ pending }) => sealBatchToken(pending, holder, sender.secrets) ?? []).join(',');
  }

  /** A batch's token is bound to the `device` of the body as well as to the caller. */
  #holder(owner: string): string {
    return JSON.stringify([owner, (this.sender!.request.body as BatchFields)?.device ?? null]);
  }
}

const tokensIn = (text: string | string[] | undefined): Set<string> =>
  new Set(
    text
      ? String(text)
          .split(',')
          .map((part) => part.trim())
      : [],
  );
