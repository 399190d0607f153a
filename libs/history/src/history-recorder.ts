/**
 * Records the history of a run. A write and its retries are one operation, which starts with the first attempt. A retry can
 * acknowledge a write with an unknown outcome, but cannot mark it as rejected, because an earlier attempt may have succeeded.
 */
import { assert } from '@app/contracts';
import type { Operation, ReadOperation, WriteOperation } from './history.js';

type NewOperation<T extends Operation> = Omit<T, 'id' | 'startMs' | 'endMs' | 'outcome'>;

export class HistoryRecorder {
  readonly operations: Operation[] = [];
  readonly #counts = new Map<string, number>();

  /** @param idPrefix keeps the ids unique if the histories of several recorders are joined */
  constructor(
    private readonly nowMs: () => number,
    private readonly idPrefix: string = '',
  ) {}

  beginRead(read: Omit<NewOperation<ReadOperation>, 'kind' | 'films'>): ReadOperation {
    return this.#begin<ReadOperation>({ ...read, kind: 'read', films: [] });
  }

  beginWrite(write: NewOperation<WriteOperation>): WriteOperation {
    return this.#begin<WriteOperation>(write);
  }

  /** Records the region of an attempt. A repeat of a write that has already been acknowledged does not change its regions. */
  sentTo(operation: Operation, region: string): void {
    if (operation.outcome === 'unknown')
      operation.regions = [...(operation.regions ?? []).filter((other) => other !== region), region];
  }

  /** Records the end of a first attempt, or of a retry after an unknown outcome. See OperationBase for `keptToken`. */
  ended(operation: Operation, outcome: Operation['outcome'], keptToken = false): void {
    assert(operation.outcome === 'unknown', `${operation.id} has already ended`);
    const isRetried = operation.endMs !== null;
    operation.endMs = this.nowMs();
    operation.outcome = isRetried && outcome === 'refused' ? 'unknown' : outcome;
    operation.keptToken = keptToken && outcome === 'acknowledged';
  }

  #begin<T extends Operation>(begun: NewOperation<T>): T {
    const number = this.#counts.get(begun.session) ?? 0;
    this.#counts.set(begun.session, number + 1);
    const operation = {
      ...begun,
      id: `${this.idPrefix}${begun.session}.${number}`,
      startMs: this.nowMs(),
      endMs: null,
      outcome: 'unknown',
    } as unknown as T;
    this.operations.push(operation);
    return operation;
  }
}
