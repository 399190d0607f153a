/** Support for operations on a simulated cluster: tracking a call, dispatching it to a node, and building common requests. */
import { of, type Observable, type Subscription } from 'rxjs';
import {
  type AddAllRequest,
  assert,
  type CallContext,
  type CommitAllRequest,
  type CommitRequest,
  type CountRequest,
  type GetRequest,
  InvariantViolation,
  type IndexRequest,
  type JournalRequest,
  type OwnersRequest,
  type ListRequest,
  type Operation,
  PATTERNS,
  type Placement,
  type PrepareBatchRequest,
  type PrepareRequest,
  type RowKey,
  type ScanRequest,
  TriptychError,
  type WaitRequest,
  type WatchRequest,
} from '@app/contracts';
import type { StoreNode } from '../node/store-node.js';
import type { PeerRequest } from '../ports/transport.js';

/** An operation in flight. */
export interface Pending<T> {
  readonly state: 'waiting' | 'done' | 'failed';
  /** Throws the operation's error if it failed, or InvariantViolation if it is still waiting. */
  readonly result: T;
  readonly error: TriptychError | null;
  cancel(): void;
}

export class Begun<T> implements Pending<T> {
  state: 'waiting' | 'done' | 'failed' = 'waiting';
  error: TriptychError | null = null;
  #values: T[] = [];
  readonly #subscription: Subscription;

  constructor(operation: Observable<T>) {
    this.#subscription = operation.subscribe({
      next: (value) => this.#values.push(value),
      error: (error: TriptychError) => {
        this.error = error;
        this.state = 'failed';
      },
      complete: () => (this.state = 'done'),
    });
  }

  get result(): T {
    if (this.error !== null) throw this.error;
    assert(this.state === 'done' && this.#values.length === 1, 'the operation has not completed with exactly one value');
    return this.#values[0]!;
  }

  cancel(): void {
    this.#subscription.unsubscribe();
  }
}

/** Dispatches a call to the node, as the wire handlers do in production. */
export function answerOf(node: StoreNode, pattern: string, payload: unknown, context: CallContext): Observable<unknown> {
  switch (pattern) {
    case PATTERNS.peer:
      return node.peer(payload as PeerRequest, context);
    case PATTERNS.list:
      return node.list(payload as ListRequest, context);
    case PATTERNS.get:
      return node.get(payload as GetRequest, context);
    case PATTERNS.prepare:
      return node.prepare(payload as PrepareRequest, context);
    case PATTERNS.commit:
      return node.commit(payload as CommitRequest, context);
    case PATTERNS.prepareBatch:
      return node.prepareBatch(payload as PrepareBatchRequest, context);
    case PATTERNS.prepareAll:
      return node.prepareAll(payload as AddAllRequest, context);
    case PATTERNS.commitAll:
      return node.commitAll(payload as CommitAllRequest, context);
    case PATTERNS.ring:
      return of(node.ring());
    case PATTERNS.count:
      return of(node.count(payload as CountRequest));
    case PATTERNS.scan:
      return node.scan(payload as ScanRequest);
    case PATTERNS.activateOverflow:
      return node.activateOverflow('test');
    case PATTERNS.declareIndex:
      return node.declareIndex(payload as IndexRequest, 'test');
    case PATTERNS.owners:
      return node.owners(payload as OwnersRequest);
    case PATTERNS.journal:
      return node.journal(payload as JournalRequest);
    case PATTERNS.watch:
      return node.watch(payload as WatchRequest, context);
    case PATTERNS.wait:
      return node.wait(payload as WaitRequest);
    default:
      throw new InvariantViolation(`no handler for ${pattern}`);
  }
}

export const favorites = (user: string): RowKey => ({ table: 'favorites', row: user });

export const addOf = ({ placement, value = '' }: { placement?: Placement; value?: string } = {}): Operation => ({
  kind: 'add',
  value: Buffer.from(value),
  ...(placement !== undefined && { placement }),
});
