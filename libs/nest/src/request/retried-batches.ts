/** Tracks the batches and clears of one request that must be resumed instead of repeated, as retried-writes.ts does single writes. */
import { catchError, type Observable, tap } from 'rxjs';
import { type RowKey, TriptychError } from '@app/contracts';
import { type BatchItems, isUncertainBatch, type PendingBatch, requestHashOf } from '@app/list-store';
import type { RetryTokens } from './retry-tokens.js';

interface Entry {
  readonly pending: PendingBatch;
  state: 'sent' | 'uncertain' | 'settled';
}

const keyOf = (requestHash: Uint8Array): string => Buffer.from(requestHash).toString('hex');

export class RetriedBatches {
  readonly #entries = new Map<string, Entry>();
  readonly #cleared = new Set<string>();

  /**
   * @param isDirect whether the request has only one batch, which must then match the client's token
   * @throws RETRY_TOKEN_INVALID
   */
  constructor(
    private readonly tokens: RetryTokens | undefined,
    private readonly isDirect: boolean,
  ) {
    for (const pending of tokens?.open(true).batches ?? [])
      this.#entries.set(keyOf(pending.requestHash), { pending, state: 'sent' });
  }

  /** Whether this request has cleared the row anew. That undid the writes of its earlier attempts, so they must run again. */
  hasCleared({ table, row }: RowKey): boolean {
    return this.#cleared.has(`${table}/${row}`);
  }

  /** See `CallScope.resumeBatch`. */
  resume<T>(batch: RowKey & BatchItems, write: (pending: PendingBatch | undefined) => Observable<T>): Observable<T> {
    const key = keyOf(requestHashOf(batch));
    const entry = this.#entries.get(key);
    if (entry === undefined && this.isDirect && this.#entries.size > 0)
      throw new TriptychError('RETRY_TOKEN_INVALID', 'the retry token belongs to another request');
    const isResumed = entry?.state === 'uncertain' || (entry?.state === 'sent' && !this.hasCleared(batch));
    return write(isResumed ? entry.pending : undefined).pipe(
      tap(() => {
        if (entry !== undefined) entry.state = 'settled';
        if (!isResumed && batch.add === undefined) this.#cleared.add(`${batch.table}/${batch.row}`);
      }),
      catchError((cause: unknown) => {
        if (!(cause instanceof TriptychError) || cause.about === 'request') throw cause;
        const uncertain = isUncertainBatch(cause) ? { pending: cause.pending, seen: cause.seen } : undefined;
        if (uncertain) this.#entries.set(key, { pending: uncertain.pending, state: 'uncertain' });
        const retryToken = this.token(true);
        if (retryToken === '') throw cause;
        throw Object.assign(new TriptychError(cause.code, cause.message, { ...cause.details, retryToken }, { cause }), uncertain);
      }),
    );
  }

  /** Returns the tokens for the response, or an empty string. A retry repeats the whole request, so it needs the settled ones too. */
  token(hasFailed: boolean): string {
    const entries = [...this.#entries.values()];
    if (!hasFailed && entries.every(({ state }) => state !== 'uncertain')) return '';
    return entries.flatMap(({ pending }) => this.tokens?.sealBatch(pending) ?? []).join(',');
  }
}
