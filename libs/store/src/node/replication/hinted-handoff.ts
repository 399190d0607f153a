/**
 * Hinted handoff: a write that a replica did not acknowledge is stored as a hint, and replayed when the replica returns.
 *
 * A hint is the delta exactly as it was sent. It is stored as soon as the replica fails, because this node could crash before the
 * write finishes. Replay sends hints in timestamp order, up to 128 per message, throttled and at background priority. Deltas are
 * commutative and idempotent, so a stale hint undoes nothing and hints never need to expire (row model, F2). Expiry (3 hours in
 * Cassandra) would make the outcome depend on a clock.
 *
 * Hints only speed up what read repair and anti-entropy would do anyway, and do not count towards a consistency level (F17).
 * Their total size is therefore limited: a hint over the budget is dropped and counted, and its row is left for repair to fix.
 * The exception is a hint stored by a stand-in for a sloppy quorum. Such a hint does count towards the level. It is rejected if
 * there is no room, but once stored it is never dropped.
 *
 * A hint can hold an item that has since been removed or erased. A purge discards such a hint if the local row already reflects it.
 *
 * Source: DeCandia et al., Dynamo (SOSP 2007), 4.6.
 */
import type { Subscription } from 'rxjs';
import { assert, type NodeId, type RowKey } from '@app/contracts';
import { backoffMs, type Cancel, type Clock, type Random, RateLimit } from '@app/time';
import { sameDot } from '../../core/causality/dot.js';
import { physicalMs } from '../../core/causality/hybrid-logical-clock.js';
import { encodeHint, targetOf } from '../../core/hints/hint-record.js';
import { knob } from '../../core/knob.js';
import { hasSeen } from '../../core/row/causal-map.js';
import { decodeDelta, type Delta } from '../../core/row/delta.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import { BACKGROUND_BURST_MS } from '../background/background-scheduler.js';
import { backgroundCall, type SendToPeer } from '../ask-peer.js';
import type { ClusterView } from '../membership/cluster-view.js';
import type { RowStore } from '../rows/row-store.js';
import { HintQueue, type HintBudget, type QueuedHint, type SentDelta } from './hint-queue.js';
import { rethrowViolation } from '../store-error.js';
import type { Scheduler } from '../../ports/scheduler.js';

export interface HintSettings extends HintBudget {
  readonly maxInFlight: number;
  readonly bytesPerSecond: number;
}

export const HINT_SETTINGS: HintSettings = {
  maxBytes: 64 * 1024 * 1024,
  maxBytesPerTarget: 32 * 1024 * 1024,
  maxInFlight: 128,
  bytesPerSecond: 256 * 1024,
};

export interface HintedHandoffPorts {
  readonly engine: StorageEngine;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly send: SendToPeer;
  readonly view: Pick<ClusterView, 'self' | 'isMember' | 'replicasOf'>;
  readonly applyLocally: (key: RowKey, delta: Delta, settled: (error?: Error) => void) => void;
  readonly isDown: (node: NodeId) => boolean;
  /** Whether the disk has room for more hints. */
  readonly hasRoom?: () => boolean;
  /** Called when a hint is dropped, so that repair can fix the row instead. `key` is null if the row is unknown. */
  readonly onDropped: (target: NodeId, key: RowKey | null) => void;
}

export interface HintCounts {
  readonly stored: number;
  readonly replayed: number;
  readonly dropped: number;
  /**
   * A lower bound while a starting node counts its hints. It is 0 only if no hint is waiting, which `ok-to-stop` and member
   * removal rely on.
   */
  readonly waitingCount: number;
  readonly waitingBytes: number;
  /** Age of the oldest waiting hint, subject to clock skew. 0 if there is none. */
  readonly oldestAgeMs: number;
}

export interface HintStats extends HintCounts {
  readonly targets: Readonly<Record<NodeId, HintCounts>>;
}

interface TargetState {
  readonly node: NodeId;
  stored: number;
  replayed: number;
  dropped: number;
  /**
   * The next replay starts after this record. This way, a hint that the target keeps rejecting does not block the other hints.
   */
  after: Uint8Array | null;
  replay: HintReplay | null;
  /** Whether hints are being readdressed or discarded. */
  isRemoving: boolean;
  /**
   * For each hint being readdressed, the new owners for which it has already been stored. If space runs out, the next round
   * resumes with the remaining owners.
   */
  readonly readdressedTo: Map<string, Set<NodeId>>;
  failures: number;
  notBeforeMs: number;
}

const POLL_MS = 1_000;
const BUSY_POLL_MS = 100;
const RETRY_MAX_MS = 10_000;
const REPLAY_TIMEOUT_MS = 2_000;
const PAGE_MAX_COUNT = 64;
/** The target applies a message in one slice. */
const HINTS_WHILE_SERVING = 16;
const MESSAGE_MAX_BYTES = 256 * 1024;

export class HintedHandoff {
  readonly #queue: HintQueue;
  readonly #targets = new Map<NodeId, TargetState>();
  readonly #pace: RateLimit;
  #cancelTimer: Cancel | null = null;
  #isStopped = false;

  constructor(
    private readonly ports: HintedHandoffPorts,
    private readonly settings: HintSettings = HINT_SETTINGS,
  ) {
    this.#queue = new HintQueue(ports.engine, settings, ports.hasRoom);
    this.#pace = new RateLimit(settings.bytesPerSecond, BACKGROUND_BURST_MS);
    this.#schedule(0);
  }

  /** Stores a hint for each delta in one write, and drops those that exceed the budget. */
  storeHints(target: NodeId, key: RowKey, deltas: readonly SentDelta[]): void {
    this.#store(target, key, deltas, false, (isKept) => {
      if (!isKept) this.#dropped(this.#target(target), key);
    });
  }

  /**
   * Stores a write as a stand-in for `owner`. The hint counts towards the consistency level. It is rejected if it exceeds the
   * budget, but once stored it is never dropped.
   */
  storeAsStandIn(owner: NodeId, key: RowKey, delta: Delta, bytes: Uint8Array, settle: (isKept: boolean) => void): void {
    if (this.#isStopped) return settle(false);
    this.#store(owner, key, [{ delta, bytes }], false, settle);
  }

  #store(
    target: NodeId,
    key: RowKey,
    deltas: readonly SentDelta[],
    isReaddressed: boolean,
    settle: (isKept: boolean) => void,
  ): void {
    if (this.#isStopped) return;
    this.#queue.put(target, key, deltas, isReaddressed, (outcome) => {
      if (outcome === 'stored') {
        this.#target(target).stored++;
        this.#schedule(POLL_MS);
      }
      settle(outcome !== 'dropped');
    });
  }

  /** Drops a hint whose record is damaged. If a replay to its target is running, the replay drops it instead. */
  dropDamaged(recordKey: Uint8Array): void {
    const target = this.#target(targetOf(recordKey));
    if (this.#isStopped || target.replay !== null || !this.#queue.countSome()) return;
    this.#queue.remove(target.node, [{ recordKey, hint: null, byteCount: recordKey.length }], () => {});
    this.#dropped(target, null);
  }

  /**
   * Deletes the hints that `isObsolete` selects, and leaves their rows to repair. Waits for the replays that are running. Calls
   * `done` unless the storage fails.
   */
  discard(isObsolete: (key: RowKey, delta: Delta) => boolean, done: () => void): void {
    const queue = this.#queue;
    const later = (delayMs: number, task: () => void): void =>
      void this.ports.scheduler.after('purge', delayMs, () => {
        try {
          if (!this.#isStopped && this.ports.engine.state === 'open') task();
        } catch (error) {
          rethrowViolation(error);
          // An unreadable table fails the engine, which is handled elsewhere.
          if (this.ports.engine.state === 'open') throw error;
        }
      });
    const discardFrom = (nodes: readonly NodeId[], after: Uint8Array | null): void => {
      const [node, ...others] = nodes;
      if (node === undefined) return done();
      const target = this.#target(node);
      if (target.replay !== null || target.isRemoving) return later(BUSY_POLL_MS, () => discardFrom(nodes, after));
      const page = queue.page(node, after, knob(PAGE_MAX_COUNT), MESSAGE_MAX_BYTES);
      if (page.length === 0) return discardFrom(others, null);
      const next = (): void => later(0, () => discardFrom(nodes, page.at(-1)!.recordKey));
      const obsolete = page.filter(({ hint }) => hint === null || isObsolete(hint.key, decodeDelta(hint.delta)));
      if (obsolete.length === 0) return next();
      target.isRemoving = true;
      queue.remove(node, obsolete, () => {
        target.isRemoving = false;
        this.ports.onDropped(node, null);
        next();
      });
    };
    const begin = (): void => (queue.countSome() ? discardFrom(queue.targets, null) : later(0, begin));
    later(0, begin);
  }

  isReplayingTo(node: NodeId): boolean {
    return this.#targets.get(node)?.failures === 0 && this.#queue.waiting(node).count > 0;
  }

  stats(): HintStats {
    const all = { stored: 0, replayed: 0, dropped: 0, waitingCount: 0, waitingBytes: 0, oldestAgeMs: 0 };
    const targets: Record<NodeId, HintCounts> = {};
    const uncounted = this.#queue.uncountedTargets();
    for (const node of new Set([...this.#targets.keys(), ...this.#queue.targets, ...uncounted])) {
      const { stored = 0, replayed = 0, dropped = 0 } = this.#targets.get(node) ?? {};
      const { count: counted, bytes } = this.#queue.waiting(node);
      const count = counted + Number(uncounted.includes(node));
      const oldestHlc = count === 0 ? null : this.#queue.oldestHlc(node);
      const oldestAgeMs = oldestHlc === null ? 0 : Math.max(0, this.ports.clock.wallMs() - physicalMs(oldestHlc));
      targets[node] = { stored, replayed, dropped, waitingCount: count, waitingBytes: bytes, oldestAgeMs };
      all.stored += stored;
      all.replayed += replayed;
      all.dropped += dropped;
      all.waitingCount += count;
      all.waitingBytes += bytes;
      all.oldestAgeMs = Math.max(all.oldestAgeMs, oldestAgeMs);
    }
    return { ...all, targets };
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
    for (const { replay } of this.#targets.values()) replay?.stop();
  }

  #schedule(delayMs: number): void {
    if (this.#isStopped || this.#cancelTimer !== null) return;
    this.#cancelTimer = this.ports.scheduler.after('hints', delayMs, () => {
      this.#cancelTimer = null;
      this.#poll();
    });
  }

  #poll(): void {
    const { engine, clock, view, isDown } = this.ports;
    if (engine.state !== 'open') return;
    try {
      if (!this.#queue.countSome()) return this.#schedule(0);
    } catch (error) {
      rethrowViolation(error);
      return this.#schedule(RETRY_MAX_MS); // an unreadable table is handled elsewhere
    }
    for (const node of this.#queue.targets) {
      const target = this.#target(node);
      if (target.replay !== null || target.isRemoving || this.#queue.waiting(node).count === 0) continue;
      if (!view.isMember(node)) {
        this.#readdress(target);
        continue;
      }
      if (isDown(node)) target.notBeforeMs = target.failures = 0;
      else if (clock.monotonicMs() >= target.notBeforeMs) this.#replay(target);
    }
    if (this.#queue.waiting().count > 0) this.#schedule(POLL_MS);
  }

  #readdress(target: TargetState): void {
    assert(target.replay === null && !target.isRemoving, 'one task at a time removes the hints of a target');
    const { view, applyLocally } = this.ports;
    const page = this.#queue.page(target.node, null, knob(PAGE_MAX_COUNT), MESSAGE_MAX_BYTES);
    const replicas = page.map(({ hint }) => (hint === null ? [] : view.replicasOf(hint.key)));
    if (page.some(({ hint }, i) => hint !== null && replicas[i]!.length === 0)) return; // the replicas are not known yet
    if (page.length === 0) return;
    target.isRemoving = true;
    const readdressed: QueuedHint[] = [];
    let left = page.length;
    const settled = (queued: QueuedHint, isReaddressed: boolean): void => {
      assert(left > 0 && target.isRemoving, 'each readdressed hint is settled once');
      if (isReaddressed) {
        target.readdressedTo.delete(nameOf(queued));
        readdressed.push(queued);
      }
      if (--left > 0 || this.#isStopped) return;
      // A hint that did not fit stays under its old target, because a write may have counted the hint towards its quorum.
      if (readdressed.length === 0) target.isRemoving = false;
      else {
        this.#queue.remove(target.node, readdressed, (error) => {
          target.isRemoving = false;
          // The next page does not wait for the poll that is already scheduled.
          if (error === undefined && this.#queue.waiting(target.node).count > 0) {
            this.#cancelTimer?.();
            this.#cancelTimer = null;
          }
          this.#schedule(0);
        });
      }
    };
    page.forEach((queued, i) => {
      const { hint } = queued;
      if (hint === null) {
        this.#dropped(target, null);
        return settled(queued, true);
      }
      const delta = decodeDelta(hint.delta);
      const readdressedTo = target.readdressedTo.get(nameOf(queued)) ?? new Set();
      target.readdressedTo.set(nameOf(queued), readdressedTo);
      const remaining = replicas[i]!.filter((node) => !readdressedTo.has(node));
      if (remaining.length === 0) return settled(queued, true);
      let unsettled = remaining.length;
      for (const node of remaining) {
        const stored = (isKept: boolean): void => {
          assert(unsettled > 0, 'each new owner of a hint is settled once');
          if (isKept) readdressedTo.add(node);
          if (--unsettled === 0)
            settled(
              queued,
              remaining.every((each) => readdressedTo.has(each)),
            );
        };
        if (node === view.self) applyLocally(hint.key, delta, (error) => stored(error === undefined));
        else this.#store(node, hint.key, [{ delta, bytes: hint.delta }], true, stored);
      }
    });
  }

  #replay(target: TargetState): void {
    assert(target.replay === null && !target.isRemoving, 'one task at a time removes the hints of a target');
    const { clock, random } = this.ports;
    target.replay = new HintReplay(this.ports, this.#queue, target.node, this.settings.maxInFlight, this.#pace, target.after, {
      delivered: (count) => {
        target.replayed += count;
        target.failures = 0;
      },
      damaged: () => this.#dropped(target, null),
      ended: (after) => {
        assert(target.replay !== null, 'a replay of hints ends once');
        target.replay = null;
        target.after = after;
        if (after === null) return;
        target.notBeforeMs = clock.monotonicMs() + backoffMs(++target.failures, POLL_MS, RETRY_MAX_MS, random.fraction());
      },
    });
    target.replay.start();
  }

  #dropped(target: TargetState, key: RowKey | null): void {
    target.dropped++;
    this.ports.onDropped(target.node, key);
  }

  #target(node: NodeId): TargetState {
    let target = this.#targets.get(node);
    if (target === undefined) {
      target = {
        node,
        stored: 0,
        replayed: 0,
        dropped: 0,
        after: null,
        replay: null,
        isRemoving: false,
        readdressedTo: new Map(),
        failures: 0,
        notBeforeMs: 0,
      };
      this.#targets.set(node, target);
    }
    return target;
  }
}

/** Whether the local row has applied a hinted write, but no longer has its item. Repair can then replace the hint. */
export function isObsoleteHint(rows: Pick<RowStore, 'header' | 'versions'>, key: RowKey, { item, dot }: Delta): boolean {
  try {
    return hasSeen(rows.header(key), dot) && !rows.versions(key, item).some((version) => sameDot(version.dot, dot));
  } catch (error) {
    rethrowViolation(error);
    return false; // a damaged row proves nothing
  }
}

const nameOf = ({ recordKey }: QueuedHint): string => Buffer.from(recordKey).toString('latin1');

interface ReplayEvents {
  readonly delivered: (count: number) => void;
  readonly damaged: () => void;
  /** @param after null if the whole queue was sent. Otherwise it is the last record tried, and the replay must back off. */
  readonly ended: (after: Uint8Array | null) => void;
}

class HintReplay {
  #call: Subscription | null = null;
  #cancelTimer: Cancel = () => {};
  #isStopped = false;

  constructor(
    private readonly ports: HintedHandoffPorts,
    private readonly queue: HintQueue,
    private readonly target: NodeId,
    private readonly maxInFlight: number,
    private readonly pace: RateLimit,
    private after: Uint8Array | null,
    private readonly events: ReplayEvents,
  ) {}

  start(): void {
    const delayMs = this.pace.waitMs(this.ports.clock.monotonicMs());
    if (delayMs > 0) this.#cancelTimer = this.ports.clock.after(delayMs, () => this.start());
    else this.ports.scheduler.run('hints', () => this.#sendSome());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer();
    this.#call?.unsubscribe();
  }

  #sendSome(): void {
    if (this.#isStopped) return;
    const { clock, send, scheduler } = this.ports;
    const count = Math.min(this.maxInFlight, scheduler.isServing ? HINTS_WHILE_SERVING : Infinity);
    let page: QueuedHint[];
    try {
      page = this.queue.page(this.target, this.after, count, MESSAGE_MAX_BYTES);
    } catch (error) {
      rethrowViolation(error);
      return this.events.ended(this.after);
    }
    if (page.length === 0) return this.events.ended(null);
    this.after = page.at(-1)!.recordKey;
    const nowMs = clock.monotonicMs();
    this.pace.spend(
      page.reduce((sum, { byteCount }) => sum + byteCount, 0),
      nowMs,
    );
    const damaged = page.filter(({ hint }) => hint === null);
    damaged.forEach(() => this.events.damaged());
    const intact = page.filter(({ hint }) => hint !== null);
    if (intact.length === 0) return this.#remove(damaged, true);
    const context = backgroundCall(clock, 'hinted-handoff', REPLAY_TIMEOUT_MS);
    this.#call = send(this.target, { kind: 'hints', hints: intact.map(({ hint }) => encodeHint(hint!)) }, context, (reply) => {
      const taken = reply?.kind === 'taken' ? intact.filter((_, index) => !reply.refused.includes(index)) : [];
      this.#remove([...damaged, ...taken], taken.length === intact.length);
    });
  }

  /** @param isAll whether `done` covers the whole message; if not, replay backs off */
  #remove(done: readonly QueuedHint[], isAll: boolean): void {
    if (done.length === 0) return this.events.ended(this.after);
    this.queue.remove(this.target, done, (error) => {
      if (this.#isStopped) return;
      if (error !== undefined) return this.events.ended(this.after);
      this.events.delivered(done.filter(({ hint }) => hint !== null).length);
      if (isAll) this.start();
      else this.events.ended(this.after);
    });
  }
}
