/**
 * Deletes rows for which this node is no longer a replica. Such rows are left behind by a membership change, or created by a late
 * message. A row may hold the only copy of a write (one acknowledged at ONE, or a hint in flight), so its owners are first sent
 * whatever they lack. The row is dropped once a quorum of its owners holds all of it. Otherwise it is kept for a later attempt.
 *
 * Leftover rows are harmless: they are never read, and a slot that this node regains is always synced again.
 */
import type { Subscription } from 'rxjs';
import { assert, type NodeId, type RowKey } from '@app/contracts';
import type { Cancel } from '@app/time';
import { knob } from '../../core/knob.js';
import { type LeafRange, rangesOfSlots } from '../../core/merkle/leaf-ranges.js';
import { replicasRequired } from '../../core/quorum/consistency-level.js';
import { slotOf } from '../../core/ring/token-allocator.js';
import { tokenOf } from '../../core/ring/token.js';
import { coversKnowledge, sameKnowledge } from '../../core/row/causal-map.js';
import { decodeKnowledge, encodeDifference, encodeKnowledge } from '../../core/row/row-difference.js';
import { type RowHeader, sameBytes } from '../../core/row/row-header.js';
import { backgroundCall, type AskPeer, type RowPeerPorts } from '../ask-peer.js';
import { isEmpty } from '../rows/row-store.js';
import { firstOf, type TableWalker } from '../walk/table-walker.js';
import type { ClusterView } from './cluster-view.js';
import { rethrowViolation } from '../store-error.js';
import type { Scheduler } from '../../ports/scheduler.js';

export interface RowReleasePorts extends RowPeerPorts {
  readonly view: Pick<ClusterView, 'epoch' | 'membership' | 'ownSlots' | 'replicasOf' | 'replicationFactor'>;
  readonly scheduler: Scheduler;
  readonly walker: TableWalker;
  /** Whether the next epoch is being written to disk. That epoch may assign rows back to this node. */
  readonly isEnteringEpoch: () => boolean;
}

export interface RowReleaseStats {
  readonly releasedRows: number;
  readonly handedOverRows: number;
}

/** Delay after a membership change, during which other nodes may still be fetching rows. */
const AFTER_CHANGE_MS = 5_000;
const EVERY_MS = 600_000;
const ROWS_AT_ONCE = 64;
/**
 * With two nodes per zone, the slots that this node does not hold form about 1,000 ranges. Scanning all of them at once would
 * block the event loop for tens of milliseconds.
 */
const RANGES_AT_ONCE = 32;
const ANSWER_TIMEOUT_MS = 2_000;
/** Maximum number of messages per row and owner. A large row needs several. */
const ROUNDS_MAX = 64;

export class RowRelease {
  #cancelTimer: Cancel;
  #call: Subscription | null = null;
  #isStopped = false;
  #epochOfPass = 0;
  readonly #counts = { releasedRows: 0, handedOverRows: 0 };

  constructor(private readonly ports: RowReleasePorts) {
    this.#cancelTimer = ports.clock.after(AFTER_CHANGE_MS, () => this.#beginPass());
  }

  epochChanged(): void {
    this.#schedule(AFTER_CHANGE_MS, () => this.#beginPass());
  }

  stats(): RowReleaseStats {
    return { ...this.#counts };
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer();
    this.#call?.unsubscribe();
  }

  #schedule(delayMs: number, task: () => void): void {
    this.#cancelTimer();
    if (!this.#isStopped) this.#cancelTimer = this.ports.scheduler.after('release', delayMs, task);
  }

  #beginPass(): void {
    const { view } = this.ports;
    if (view.membership === null || view.membership.next !== null)
      return this.#schedule(AFTER_CHANGE_MS, () => this.#beginPass());
    const foreign: number[] = [];
    view.ownSlots.forEach((isOwn, slot) => isOwn === 0 && foreign.push(slot));
    this.#epochOfPass = view.epoch;
    this.#releasePage(rangesOfSlots(foreign), null);
  }

  /** @param left the ranges of this pass that remain */
  #releasePage(left: readonly LeafRange[], after: RowKey | null): void {
    // The change may have come while a row was being handed over, and has made the ranges obsolete.
    if (this.ports.view.epoch !== this.#epochOfPass) return this.epochChanged();
    if (left.length === 0 || this.#isStopped) return this.#schedule(EVERY_MS, () => this.#beginPass());
    const rowCount = knob(ROWS_AT_ONCE, 2);
    this.#cancelTimer();
    this.#cancelTimer = this.ports.walker.byToken(
      { kind: 'release', delayMs: 1, ranges: left.slice(0, RANGES_AT_ONCE), after, rowCount },
      (cursor) => firstOf(cursor, rowCount).map(({ table, row }) => ({ table, row })),
      (keys) => {
        if (keys === null) return this.#releasePage([], null); // an unreadable table is handled elsewhere
        const last = keys[rowCount - 1] ?? null;
        this.#releaseEach(keys, () => this.#releasePage(last === null ? left.slice(RANGES_AT_ONCE) : left, last));
      },
    );
  }

  #releaseEach(keys: RowKey[], done: () => void): void {
    const key = keys.shift();
    if (key === undefined || this.#isStopped) return done();
    this.#release(key, () => this.#schedule(0, () => this.#releaseEach(keys, done)));
  }

  /**
   * Checked for each row, because a membership change may give a slot back to this node in the middle of a page. The sync of that
   * slot relies on the remaining rows staying here.
   */
  #isForeign({ table, row }: RowKey): boolean {
    const { view, isEnteringEpoch } = this.ports;
    return view.membership?.next === null && !isEnteringEpoch() && view.ownSlots[slotOf(tokenOf(table, row))] === 0;
  }

  #release(key: RowKey, done: () => void): void {
    const { rows, view } = this.ports;
    const { epoch } = view;
    const header = rows.header(key);
    if (isEmpty(header) || !this.#isForeign(key)) return done();
    const owners = [...view.replicasOf(key)];
    const needed = replicasRequired('QUORUM', view.replicationFactor);
    let covered = 0;
    let lacked = false;
    const nextOwner = (): void => {
      const owner = owners.shift();
      if (owner !== undefined) {
        return this.#handOver(owner, key, header, ROUNDS_MAX, (isCovered, hasLacked) => {
          covered += Number(isCovered);
          lacked ||= hasLacked;
          nextOwner();
        });
      }
      // In the meantime, the row may have been written to or assigned back to this node.
      if (covered < needed || view.epoch !== epoch || !this.#isForeign(key) || !isSame(rows.header(key), header)) return done();
      assert(covered <= view.replicationFactor, 'each owner counts once towards the release of a row');
      rows.drop(key, (error) => {
        if (error === undefined) {
          this.#counts.releasedRows++;
          this.#counts.handedOverRows += Number(lacked);
        }
        done();
      });
    };
    nextOwner();
  }

  #handOver(
    owner: NodeId,
    key: RowKey,
    header: RowHeader,
    roundsLeft: number,
    settle: (isCovered: boolean, hasLacked: boolean) => void,
  ): void {
    this.#ask(owner, key, { kind: 'pull', knowledge: encodeKnowledge(header) }, (reply) => {
      if (reply?.kind !== 'pulled') return settle(false, false);
      const push = (knowledge: Uint8Array, rounds: number): void => {
        let isCovered, difference;
        try {
          const theirs = decodeKnowledge(knowledge);
          isCovered = coversKnowledge(theirs, header);
          difference = isCovered ? null : this.ports.rows.difference(key, theirs);
        } catch (error) {
          rethrowViolation(error);
          return settle(false, false); // damaged row or malformed reply
        }
        if (isCovered) return settle(true, rounds < roundsLeft);
        if (difference === null || rounds === 0) return settle(false, false);
        this.#ask(owner, key, { kind: 'push', difference: encodeDifference(difference) }, (pushed) => {
          if (pushed?.kind === 'pushed') push(pushed.knowledge, rounds - 1);
          else settle(false, false);
        });
      };
      push(reply.knowledge, roundsLeft);
    });
  }

  #ask(to: NodeId, key: RowKey, body: Parameters<AskPeer>[2], settle: Parameters<AskPeer>[4]): void {
    this.#call = this.ports.ask(to, key, body, backgroundCall(this.ports.clock, 'row-release', ANSWER_TIMEOUT_MS), (reply) => {
      if (!this.#isStopped) settle(reply);
    });
  }
}

/** Compares by value, because a header that has left the cache is decoded again. */
const isSame = (a: RowHeader, b: RowHeader): boolean =>
  a.isDamaged === b.isDamaged && sameKnowledge(a, b) && sameBytes(a.versionsHash, b.versionsHash);
