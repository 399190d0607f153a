/**
 * Tracks the writes of one request that must be resumed instead of repeated: those for which the client sent a retry token, and
 * those whose outcome is unknown. Repeating such a write as a new operation could restore an item that was removed in the
 * meantime.
 */
import type { RowKey } from '@app/contracts';
import type { PendingWrite } from '@app/list-store';

interface Entry {
  readonly write: PendingWrite;
  /** `settled` means that a later write of the item succeeded in this request. */
  state: 'sent' | 'uncertain' | 'settled';
}

export class RetriedWrites {
  /** The latest write of each item. */
  readonly #entries = new Map<string, Entry>();

  /** @param sent the writes in the client's retry tokens */
  constructor(readonly sent: readonly PendingWrite[]) {
    for (const write of sent) this.#entries.set(keyOf(write, write.item), { write, state: 'sent' });
  }

  /** Returns the write that the next write of this item must resume or supersede, if any. */
  pendingOf(row: RowKey, item: string, isCleared = false): PendingWrite | undefined {
    const entry = this.#entries.get(keyOf(row, item));
    return entry?.state === 'settled' || (isCleared && entry?.state === 'sent') ? undefined : entry?.write;
  }

  recordSuccess(row: RowKey, item: string): void {
    const entry = this.#entries.get(keyOf(row, item));
    if (entry !== undefined) entry.state = 'settled';
  }

  recordUncertain(write: PendingWrite): void {
    this.#entries.set(keyOf(write, write.item), { write, state: 'uncertain' });
  }

  /**
   * Returns the writes for the response's retry tokens. A retry repeats the whole request, so it also needs the settled writes.
   * @param hasFailed whether the response is an error
   */
  toSend(hasFailed: boolean): PendingWrite[] {
    const entries = [...this.#entries.values()];
    return hasFailed || entries.some(({ state }) => state === 'uncertain') ? entries.map(({ write }) => write) : [];
  }
}

const keyOf = ({ table, row }: RowKey, item: string): string => `${table}/${row}/${item}`;
