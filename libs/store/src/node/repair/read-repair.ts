/**
 * Repairs a row's replicas before a read responds. This makes quorum reads monotonic: whatever a read returns is on a quorum,
 * where the next read will find it. If repair ran after the response, a write seen on one replica could disappear again (SPEC.md,
 * R2).
 *
 * This replica first pulls what it lacks, and reads the result from its own durable state. It then pushes any missing data to the
 * voters (the other replicas that took part in the read). Contexts are repaired along with the items; otherwise a removal applied
 * on one replica would remain unknown to the others (F3). Recent adds and removals are sent as individual deltas. Older ones need
 * a row snapshot, which omits what the receiver has reported that it holds. If the receiver has lost some of that data since, it
 * rejects the snapshot.
 */
import type { Subscription } from 'rxjs';
import { assert, TriptychError, type CallContext, type NodeId, type RowKey } from '@app/contracts';
import { coversKnowledge, sameKnowledge, type RowKnowledge } from '../../core/row/causal-map.js';
import { decodeDifference, decodeKnowledge, encodeDifference, encodeKnowledge } from '../../core/row/row-difference.js';
import type { PeerReply, RowRequestBody } from '../../ports/transport.js';
import type { AskPeer } from '../ask-peer.js';
import type { RowStore } from '../rows/row-store.js';
import { asStoreError, failureOf } from '../store-error.js';

/**
 * A replica to repair. If its digest differs from the local one, `knowledge` is null until this node has pulled from the replica.
 */
export interface RepairPeer {
  readonly node: NodeId;
  knowledge: RowKnowledge | null;
}

export type RepairOutcome<T> =
  /** `isEqual`: every voter acknowledged exactly this state. */
  | { readonly kind: 'repaired'; readonly value: T; readonly isEqual: boolean }
  | { readonly kind: 'lost'; readonly node: NodeId }
  /** This replica cannot continue, because its disk failed or the row is damaged. */
  | { readonly kind: 'failed'; readonly error: TriptychError };

export class ReadRepair<T> {
  readonly #subscriptions = new Set<Subscription>();
  #left = 0;
  #isDone = false;
  #value!: T;
  #isEqual = true;

  constructor(
    private readonly rows: RowStore,
    private readonly ask: AskPeer,
    private readonly key: RowKey,
    private readonly peers: readonly RepairPeer[],
    private readonly context: CallContext,
    private readonly readValue: () => T,
    private readonly settle: (outcome: RepairOutcome<T>) => void,
  ) {}

  start(): void {
    assert(this.peers.length > 0, 'a repair has a peer, or it would never end');
    const different = this.peers.filter((peer) => peer.knowledge === null);
    this.#left = different.length;
    if (this.#left === 0) this.#push();
    for (const peer of different) this.#pull(peer);
  }

  /** Cancels the repair. Writes that were already requested still take effect. */
  cancel(): void {
    this.#isDone = true;
    for (const subscription of this.#subscriptions) subscription.unsubscribe();
    this.#subscriptions.clear();
  }

  #pull(peer: RepairPeer): void {
    const mine = this.rows.header(this.key);
    this.#send(peer, { kind: 'pull', knowledge: encodeKnowledge(mine) }, (reply) => {
      if (reply.kind !== 'pulled' || !reply.vote) return this.#end({ kind: 'lost', node: peer.node });
      peer.knowledge = decodeKnowledge(reply.knowledge);
      if (reply.difference === null) return this.#pulled();
      const difference = decodeDifference(reply.difference);
      this.rows.applyDifference(this.key, difference, (error) => {
        if (this.#isDone) return;
        if (error !== undefined) return this.#end({ kind: 'failed', error: asStoreError(error) });
        if (difference.kind === 'deltas' && difference.isPartial) this.#pull(peer);
        else this.#pulled();
      });
    });
  }

  #pulled(): void {
    assert(this.#left > 0, 'a repair pulls from each peer once');
    if (--this.#left === 0) this.#push();
  }

  #push(): void {
    assert(this.#left === 0, 'a repair pushes only after it has pulled from every peer');
    try {
      if (this.rows.header(this.key).isDamaged)
        throw new TriptychError('STORE_ROW_DAMAGED', 'the row was found damaged during its repair');
      this.#value = this.readValue();
    } catch (error) {
      return this.#end({ kind: 'failed', error: asStoreError(error) });
    }
    this.#left = this.peers.length;
    const mine = this.rows.header(this.key);
    for (const peer of this.peers) this.#pushTo(peer, mine);
  }

  #pushTo(peer: RepairPeer, target: RowKnowledge): void {
    if (this.#isDone) return;
    if (coversKnowledge(peer.knowledge!, target)) return this.#pushed(sameKnowledge(peer.knowledge!, target));
    let difference;
    try {
      difference = this.rows.difference(this.key, peer.knowledge!);
    } catch (error) {
      return this.#end({ kind: 'failed', error: asStoreError(error) });
    }
    if (difference === null) return this.#pushed(false);
    this.#send(peer, { kind: 'push', difference: encodeDifference(difference) }, (reply) => {
      if (reply.kind !== 'pushed' || !reply.vote) return this.#end({ kind: 'lost', node: peer.node });
      peer.knowledge = decodeKnowledge(reply.knowledge);
      this.#pushTo(peer, target);
    });
  }

  #pushed(isEqual: boolean): void {
    assert(this.#left > 0, 'each peer acknowledges a repair once');
    if (!isEqual) this.#isEqual = false;
    if (--this.#left === 0) this.#end({ kind: 'repaired', value: this.#value, isEqual: this.#isEqual });
  }

  #send(peer: RepairPeer, body: RowRequestBody, onReply: (reply: PeerReply) => void): void {
    const subscription = this.ask(peer.node, this.key, body, this.context, (reply) => {
      this.#subscriptions.delete(subscription);
      if (this.#isDone) return;
      // Treat an undecodable reply as no reply.
      if (reply === null || failureOf(() => onReply(reply)) !== undefined) this.#end({ kind: 'lost', node: peer.node });
    });
    this.#subscriptions.add(subscription);
  }

  #end(outcome: RepairOutcome<T>): void {
    if (this.#isDone) return;
    this.cancel();
    this.settle(outcome);
  }
}
