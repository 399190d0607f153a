/**
 * A whole cluster in one process and in virtual time: production nodes on simulated disks and a simulated network. Time advances
 * only when the test runs something, and the same seed produces the same run.
 *
 *     const cluster = testCluster({ seed: 41 });
 *     cluster.add('user', 'film', { via: 'a1' });
 *     cluster.crash('b1');
 *     expect(cluster.list('user', { via: 'c1' })).toEqual(['film']);
 */
import type { Observable } from 'rxjs';
import {
  assert,
  type CallContext,
  type ConsistencyLevel,
  type Item,
  type ListReply,
  nodeId,
  type Operation,
  type Placement,
  type PrepareReply,
  serviceContext,
  TriptychError,
} from '@app/contracts';
import type { MemberChange } from '../core/membership/membership.js';
import type { TokenRing } from '../core/ring/token-ring.js';
import { tokenOf } from '../core/ring/token.js';
import { NOTHING_KNOWN } from '../core/row/causal-map.js';
import { ringOf } from '../node/membership/cluster-view.js';
import type { ChangeAnswer } from '../node/membership/member-changes.js';
import { addOf, Begun, favorites, type Pending } from './operations.js';
import { TestMachines, type TestClusterOptions } from './test-machines.js';

export interface OperationOptions {
  /** The coordinating node. */
  readonly via?: string;
  readonly level?: ConsistencyLevel;
  readonly timeoutMs?: number;
}

export class TestCluster extends TestMachines {
  /** Returns the names of the nodes that replicate a user's row, in preference order. */
  replicasOf(user: string): readonly string[] {
    return this.ring.replicas(tokenOf('favorites', user)).map(({ node }) => node);
  }

  /** The current ring. During a membership change, this is the old ring. */
  get ring(): TokenRing {
    return ringOf(this.membership.members, this.founding.replicationFactor);
  }

  // ---- membership changes, run to completion

  /** Adds a new node to a zone, and returns its name. */
  addNode(zone: string, weight = 1): string {
    const node = this.newNode(zone, weight);
    this.changeMembers({ kind: 'join', member: this.memberOf(node) });
    return node;
  }

  /** Removes a node from the cluster and discards its machine. The node may be down. */
  removeNode(name: string): void {
    this.changeMembers({ kind: 'leave', node: nodeId(name) });
    this.discard(name);
  }

  /** Replaces a node with a new one, discards the old machine, and returns the new node's name. */
  replaceNode(name: string): string {
    const node = this.newNode(this.memberOf(name).zone.slice('zone-'.length));
    this.changeMembers({ kind: 'replace', node: nodeId(name), member: this.memberOf(node) });
    this.discard(name);
    return node;
  }

  /** Changes a node's weight. A weight of 0 drains the node. */
  setWeight(name: string, weight: number): void {
    this.changeMembers({ kind: 'weigh', node: nodeId(name), weight });
  }

  /** Requests a change, and waits until every running member knows that it has ended. Throws if the change is rejected. */
  changeMembers(change: MemberChange, { via, withinMs = 120_000 }: { via?: string; withinMs?: number } = {}): void {
    const answer = this.beginChange(change, via === undefined ? {} : { via });
    this.clock.runUntil(() => answer() !== null, withinMs);
    const begun = answer();
    if (begun === null) throw new Error('no response to the membership change');
    if (!begun.ok) throw new TriptychError('MEMBERSHIP_REFUSED', begun.reason, {}, begun);
    assert(
      this.clock.runUntil(() => this.isSettled && this.membership.epoch > begun.membership.epoch, withinMs),
      'the membership change did not finish',
    );
  }

  // ---- membership changes, step by step

  /** Requests a change. The returned function gives null until the change has been rejected or has started (not finished). */
  beginChange(
    change: MemberChange,
    { via = this.#anyMember(), timeoutMs = 20_000 }: { via?: string; timeoutMs?: number } = {},
  ): () => ChangeAnswer | null {
    let answer: ChangeAnswer | null = null;
    this.node(via).members.change(change, 'test', timeoutMs, (given) => (answer = given));
    return () => answer;
  }

  /** Whether no change is in progress and all running members are in the same epoch. */
  get isSettled(): boolean {
    const { epoch, next, members } = this.membership;
    return next === null && members.every(({ node }) => !this.isUp(node) || this.node(node).members.membership?.epoch === epoch);
  }

  // ---- operations, run to completion

  add(user: string, item: string, options: OperationOptions & { placement?: Placement; value?: string } = {}): Item | null {
    return this.#write(user, item, addOf(options), options);
  }

  remove(user: string, item: string, options: OperationOptions = {}): void {
    this.#write(user, item, { kind: 'remove' }, options);
  }

  move(user: string, item: string, placement: Placement, options: OperationOptions = {}): Item | null {
    return this.#write(user, item, { kind: 'move', placement }, options);
  }

  /** Returns the item names in list order. */
  list(user: string, options: OperationOptions & { limit?: number } = {}): string[] {
    return this.page(user, options).items.map((item) => item.item);
  }

  page(user: string, options: OperationOptions & { limit?: number; after?: { position: string; item: string } } = {}): ListReply {
    const { limit = 500, level = 'QUORUM', after, via = this.#anyReplica(user) } = options;
    return this.run(
      this.node(via).list({ ...favorites(user), limit, level, ...(after && { after }) }, this.context(options.timeoutMs)),
    );
  }

  get(user: string, item: string, options: OperationOptions = {}): Item | null {
    const { level = 'QUORUM', via = this.#anyReplica(user) } = options;
    return this.run(this.node(via).get({ ...favorites(user), items: [item], level }, this.context(options.timeoutMs))).items[0]!;
  }

  /** Returns the item names in one node's durable state, in list order, without contacting other replicas. */
  locally(name: string, user: string): string[] {
    return this.node(name)
      .rows.page(favorites(user), 500)
      .items.map((item) => item.item);
  }

  /** Reads a node's entire copy of a row, so that any damage is detected. */
  touch(name: string, user: string): void {
    const key = favorites(user);
    const { rows } = this.node(name);
    try {
      for (const { item } of rows.page(key, Infinity).items) rows.item(key, item);
      rows.difference(key, NOTHING_KNOWN);
    } catch (error) {
      if ((error as TriptychError).code !== 'STORE_ROW_DAMAGED') throw error;
    }
  }

  digestAt(name: string, user: string): string {
    return Buffer.from(this.node(name).rows.digest(favorites(user))).toString('hex');
  }

  // ---- operations, step by step

  prepare(
    user: string,
    item: string,
    operation: Operation,
    options: OperationOptions & { pending?: Uint8Array } = {},
  ): Pending<PrepareReply> {
    const { level = 'QUORUM', via = this.#anyReplica(user), pending } = options;
    return this.begin(
      this.node(via).prepare(
        { ...favorites(user), item, operation, level, ...(pending && { pending }) },
        this.context(options.timeoutMs),
      ),
    );
  }

  commit(user: string, delta: Uint8Array, options: OperationOptions = {}): Pending<unknown> {
    const { level = 'QUORUM', via = this.#anyReplica(user) } = options;
    return this.begin(this.node(via).commit({ ...favorites(user), delta, level }, this.context(options.timeoutMs)));
  }

  context(timeoutMs = 1_000): CallContext {
    return serviceContext('test', this.clock.monotonicMs() + timeoutMs, 'read');
  }

  /** Subscribes to an operation without advancing time. */
  begin<T>(operation: Observable<T>): Pending<T> {
    return new Begun(operation);
  }

  /** Subscribes to an operation and advances time until it ends. Throws the operation's error if it fails. */
  run<T>(operation: Observable<T>, withinMs = 60_000): T {
    const pending = this.begin(operation);
    this.clock.runUntil(() => pending.state !== 'waiting', withinMs);
    return pending.result;
  }

  #write(user: string, item: string, operation: Operation, options: OperationOptions): Item | null {
    const prepared = this.prepare(user, item, operation, options);
    this.clock.runUntil(() => prepared.state !== 'waiting', 60_000);
    const { delta, item: result } = prepared.result;
    if (delta === null) return result;
    const committed = this.commit(user, delta, options);
    this.clock.runUntil(() => committed.state !== 'waiting', 60_000);
    if (committed.error !== null) throw committed.error;
    assert(committed.state === 'done', 'the commit has not completed');
    return result;
  }

  #anyReplica(user: string): string {
    const up = this.replicasOf(user).find((node) => this.isUp(node));
    assert(up !== undefined, `no replica of ${user} is up`);
    return up;
  }

  #anyMember(): string {
    const member = this.membership.members.find(({ node }) => this.isUp(node));
    assert(member !== undefined, 'no member is up');
    return member.node;
  }
}

export const testCluster = (options?: TestClusterOptions): TestCluster => new TestCluster(options);
