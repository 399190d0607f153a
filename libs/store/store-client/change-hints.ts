/**
 * Tells the parts of a process when to read shared state again. They share one waiting call for each node (node-wait.ts).
 *
 * The process waits on every replica of a row. A held call is almost free, and this needs no failover: if one replica is silent,
 * the others report the change. It also covers a hint that arrives before its write is on a quorum, because the replica that
 * completes the quorum sends a hint too.
 */
import {
  type JournalRequest,
  type NodeId,
  type RingMember,
  type RowKey,
  WAIT_JOURNALS_MAX,
  WAIT_ROWS_MAX,
  WAIT_SPACING_MS,
} from '@app/contracts';
import { isRowKey } from '@app/store';
import type { Cancel } from '@app/time';
import { Observable } from 'rxjs';
import { NodeWait, type NodeWaitPorts } from './node-wait.js';
import type { PlacedRing } from './placed-ring.js';
import { addressText } from './store-transport.js';

/** A hint is delayed at random, by up to this time for each process that the change has woken. */
const JITTER_PER_PROCESS_MS = 3;
/** Lets the hints of all replicas for one write cause one read. */
const COALESCE_MS = 10;
const JITTER_MAX_MS = 2_000;

/** Runs a task after a random delay, once for all the hints until then, and at most five times a second. */
class CoalescedHint {
  #cancelTimer: Cancel | null = null;
  #notBeforeMs = -Infinity;

  constructor(
    private readonly ports: Pick<NodeWaitPorts, 'clock' | 'random'>,
    private readonly task: () => void,
  ) {}

  request(woken: number): void {
    if (this.#cancelTimer !== null) return;
    const { clock, random } = this.ports;
    const jitterMs = random.fraction() * Math.min(JITTER_MAX_MS, woken * JITTER_PER_PROCESS_MS);
    this.#cancelTimer = clock.after(Math.max(COALESCE_MS, this.#notBeforeMs - clock.monotonicMs()) + jitterMs, () => {
      this.#cancelTimer = null;
      this.#notBeforeMs = clock.monotonicMs() + WAIT_SPACING_MS;
      this.task();
    });
  }

  cancel(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
  }
}

interface Reader {
  /** By the id of the row. */
  readonly rows: ReadonlyMap<string, RowKey>;
  readonly hint: CoalescedHint;
  isCovered: boolean;
}

export class ChangeHints {
  #ring: PlacedRing | null = null;
  readonly #waits = new Map<NodeId, NodeWait>();
  readonly #readers = new Set<Reader>();
  readonly #ringHint: CoalescedHint;

  /** @param onLaterEpoch called with a member whose epoch is later than that of the ring */
  constructor(
    private readonly ports: NodeWaitPorts,
    onLaterEpoch: (member: RingMember) => void,
  ) {
    this.#ringHint = new CoalescedHint(ports, () => {
      const ahead = [...this.#waits.values()].find((wait) => this.#isAhead(wait));
      if (ahead !== undefined) onLaterEpoch(ahead.member);
    });
  }

  /** Whether a quorum's worth of nodes will report the next epoch, and none has reported another epoch than the ring's. */
  get coversRing(): boolean {
    const ring = this.#ring;
    const epochs = [...this.#waits.values()].flatMap(({ epoch }) => epoch ?? []);
    return ring !== null && epochs.length >= ring.replicasNeeded('QUORUM') && epochs.every((one) => one === ring.reply.epoch);
  }

  /** @param ring null ends all calls, and makes the subscribers poll */
  setRing(ring: PlacedRing | null): void {
    if (ring === this.#ring) return;
    this.#ring = ring;
    if (ring === null) this.#ringHint.cancel();
    for (const [node, wait] of [...this.#waits]) {
      const member = ring?.find(node);
      if (member !== undefined && addressText(member) === addressText(wait.member)) continue;
      this.#waits.delete(node);
      wait.stop();
    }
    // A follower has no cursors for a new member.
    for (const { journals } of [...this.#waits.values()]) for (const { wake } of [...journals]) wake();
    this.#assignRows();
    this.#hintReaders([], this.#waits.size);
  }

  /** See `ListStore.hints`. */
  ofRows(keys: readonly RowKey[]): Observable<boolean> {
    return new Observable((subscriber) => {
      const rows = new Map(keys.map((key) => [`${key.table}/${key.row}`, key]));
      const all = new Set([...this.#readers, { rows }].flatMap((reader) => [...reader.rows.keys()]));
      // The nodes would reject the calls that all subscribers share.
      if (all.size > WAIT_ROWS_MAX || !keys.every(isRowKey)) return;
      const hint = new CoalescedHint(this.ports, () => subscriber.next(reader.isCovered));
      const reader: Reader = { rows, hint, isCovered: this.#covers(rows) };
      this.#readers.add(reader);
      this.#assignRows();
      if (reader.isCovered) subscriber.next(true);
      return () => {
        hint.cancel();
        this.#readers.delete(reader);
        this.#assignRows();
      };
    });
  }

  /**
   * Emits once, when a journal has grown on any node, or as soon as waiting is impossible on any node. There is no jitter, because
   * only one process follows each part.
   * @param requestTo returns null if the follower has no cursors for the member
   */
  ofJournals(requestTo: (member: RingMember) => JournalRequest | null): Observable<void> {
    return new Observable((subscriber) => {
      const wake = (): void => {
        subscriber.next();
        subscriber.complete();
      };
      const all = this.#ring?.reply.members.map((member) => ({ wait: this.#waitOn(member), request: requestTo(member) }));
      if (!all?.every(({ wait, request }) => request && !wait.isFailing && wait.journals.size < WAIT_JOURNALS_MAX)) return wake();
      for (const { wait, request } of all) subscriber.add(wait.addJournal({ request: request!, wake }));
    });
  }

  #waitOn(member: RingMember): NodeWait {
    const known = this.#waits.get(member.node);
    if (known !== undefined) return known;
    const wait: NodeWait = new NodeWait(member, this.ports, (digests, woken) => {
      if (this.#isAhead(wait)) this.#ringHint.request(woken);
      // A first digest is no change if the other replicas have reported the same. Otherwise, every start would cause more reads.
      const changed = digests.flatMap(({ id, isFirst }) => (isFirst && this.#areAgreed(id) ? [] : id));
      this.#hintReaders(changed, woken);
    });
    this.#waits.set(member.node, wait);
    return wait;
  }

  #areAgreed(id: string): boolean {
    return new Set([...this.#waits.values()].flatMap((wait) => wait.digestOf(id) ?? [])).size === 1;
  }

  #isAhead({ epoch }: NodeWait): boolean {
    return epoch !== null && this.#ring !== null && epoch > this.#ring.reply.epoch;
  }

  #assignRows(): void {
    const rowsOf = new Map<NodeWait, Map<string, RowKey>>();
    for (const [id, key] of [...this.#readers].flatMap(({ rows }) => [...rows])) {
      for (const wait of (this.#ring?.replicasOf(key) ?? []).map((member) => this.#waitOn(member)))
        rowsOf.set(wait, (rowsOf.get(wait) ?? new Map<string, RowKey>()).set(id, key));
    }
    for (const wait of this.#waits.values()) wait.setRows(rowsOf.get(wait) ?? new Map());
  }

  #hintReaders(changed: readonly string[], woken: number): void {
    for (const reader of this.#readers) {
      const wasCovered = reader.isCovered;
      reader.isCovered = this.#covers(reader.rows);
      if (reader.isCovered !== wasCovered || changed.some((id) => reader.rows.has(id))) reader.hint.request(woken);
    }
  }

  /** Whether every write that a quorum acknowledges reaches a replica that will report it. */
  #covers(rows: Reader['rows']): boolean {
    const ring = this.#ring;
    if (ring === null) return false;
    const reporting = ([id, key]: [string, RowKey]): number =>
      ring.replicasOf(key).filter(({ node }) => this.#waits.get(node)?.covers(id)).length;
    return [...rows].every((row) => reporting(row) >= ring.replicasNeeded('QUORUM'));
  }
}
