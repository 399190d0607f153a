/** A device that holds a real session token, with its size limit. */
import type { Observable } from 'rxjs';
import type { CallContext, ConsistencyLevel, Operation, RowKey } from '@app/contracts';
import { type ListStore, type RowReply, SessionToken } from '@app/list-store';
import type { TestCluster } from '@app/store/testing';
import { causalSessionMemory } from '../causal-session-memory.js';

export interface Gateway {
  readonly cluster: TestCluster;
  readonly store: ListStore;
}

export class TokenDevice {
  token = SessionToken.begin(causalSessionMemory);
  /** What the last reply achieved. */
  achieved!: RowReply['achieved'];

  list(via: Gateway, key: RowKey, level: ConsistencyLevel): string[] {
    const reply = this.send(via, key, (request, context) => via.store.list({ ...request, level, limit: 500 }, context));
    return reply.items.map(({ item }) => item);
  }

  write(via: Gateway, key: RowKey, item: string, operation: Operation, level: ConsistencyLevel = 'QUORUM'): void {
    this.send(via, key, (request, context) => via.store.write({ ...request, level, item, operation }, context));
  }

  send<T extends RowReply>(
    { cluster }: Gateway,
    key: RowKey,
    call: (request: RowKey & { seen: Uint8Array | undefined }, context: CallContext) => Observable<T>,
  ): T {
    const reply = cluster.run(call({ ...key, seen: this.token.seenOf(key) }, cluster.context(2_000)));
    this.token = this.token.after(key, reply.seen);
    this.achieved = reply.achieved;
    return reply;
  }
}
