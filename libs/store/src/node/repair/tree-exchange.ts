/**
 * One comparison with one peer: down both trees to the leaves that differ, then through their rows, making each row that differs equal on
 * both sides. The trees only say where to look; they decide nothing.
 *
 * A write still on its way to the peer is not a difference, so a pause lets it arrive before rows are compared. There is one for each answer
 * about the trees, which names up to a thousand leaves: one for each page of rows would take half an hour if most leaves differ.
 *
 * The repair itself is read repair: pull what this node lacks, make it durable, push what the peer lacks. Removals travel like adds, so the
 * side that missed one does not send the item back. A row damaged on either side is left to row-rebuild.ts, and rows of a table that one side
 * lacks are left alone.
 */
import type { Subscription } from 'rxjs';
import { TriptychError, type NodeId, type RowKey } from '@app/contracts';
import type { Cancel } from '@app/time';
import { decodeLeafRows, encodeLeaves, type LeafRow } from '../../core/merkle/leaf-rows.js';
import { MerkleDiff } from '../../core/merkle/merkle-diff.js';
import type { PeerReply, RowRequestBody, TreeRequestBody } from '../../ports/transport.js';
import { backgroundCall, type AskPeer, type RowPeerPorts, type SendToPeer } from '../ask-peer.js';
import type { ClusterView } from '../membership/cluster-view.js';
import type { Pace } from './pace.js';
import { ReadRepair } from './read-repair.js';
import { rowId } from '../rows/row-records.js';
import type { RowTree } from './row-tree.js';

export interface TreeExchangePorts extends RowPeerPorts {
  readonly view: Pick<ClusterView, 'self'>;
  readonly tree: RowTree;
  readonly askTree: SendToPeer<TreeRequestBody>;
  /** Whether this node has the table. A peer of another release may have more. */
  readonly hasTable: (table: string) => boolean;
}

export interface ExchangeCounts {
  rowsCompared: number;
  rowsRepaired: number;
  messages: number;
  /** Payload of requests and replies, both ways: keys, hashes, knowledge and differences, without envelopes. */
  bytes: number;
}

/**
 * `compared`: all differences were looked at, and repaired where possible. `unready`: the peer is still building its tree. `unwritable`: the
 * disk of either side takes no writes.
 */
export type ExchangeOutcome = 'equal' | 'compared' | 'unready' | 'unwritable' | 'failed';

const LEAVES_PER_PAGE = 16;
const REPAIRS_AT_ONCE = 4;
const ARRIVAL_PAUSE_MS = 500;
const ANSWER_TIMEOUT_MS = 2_000;
const REPAIR_TIMEOUT_MS = 10_000;

export class TreeExchange {
  readonly #diff: MerkleDiff;
  #leaves: number[] = [];
  #call: Subscription | null = null;
  #cancelTimer: Cancel = () => {};
  readonly #repairs = new Set<ReadRepair<void>>();
  #differing: RowKey[] = [];
  #afterRepairs: () => void = () => {};
  /** Tables that the peer turned out to lack. */
  readonly #lackedThere = new Set<string>();
  #isDone = false;
  #hasDiffered = false;
  #isUnwritable = false;

  /** @param isBrief ends with the first write that a disk refuses, since the last exchange has brought over all that there is */
  constructor(
    private readonly ports: TreeExchangePorts,
    private readonly peer: NodeId,
    slots: Uint8Array,
    private readonly pace: Pace,
    private readonly counts: ExchangeCounts,
    private readonly isBrief: boolean,
    private readonly settle: (outcome: ExchangeOutcome) => void,
  ) {
    this.#diff = new MerkleDiff(ports.tree.over(slots));
  }

  start(): void {
    this.#descend();
  }

  /** Cancels the comparison; it will not settle. Writes that were already requested are carried out. */
  stop(): void {
    this.#isDone = true;
    this.#cancelTimer();
    this.#call?.unsubscribe();
    for (const repair of this.#repairs) repair.cancel();
  }

  #descend(): void {
    const question = this.#diff.nextQuestion();
    if (question === null) return this.#end(this.#isUnwritable ? 'unwritable' : this.#hasDiffered ? 'compared' : 'equal');
    this.#ask({ kind: 'tree', from: this.ports.view.self, question }, (reply) => {
      if (reply.kind !== 'tree') return this.#end('failed');
      if (reply.answer === null) return this.#end('unready');
      if (reply.answer.length > 0) this.#hasDiffered = true;
      this.#leaves = this.#diff.readAnswer(reply.answer);
      if (this.#leaves.length === 0) this.#descend();
      else this.#after(ARRIVAL_PAUSE_MS, () => this.#nextLeaves());
    });
  }

  #nextLeaves(): void {
    if (this.#leaves.length === 0) return this.#descend();
    this.#listRows(this.#leaves.splice(0, LEAVES_PER_PAGE), null);
  }

  #listRows(leaves: readonly number[], after: RowKey | null): void {
    this.#ask({ kind: 'leaves', from: this.ports.view.self, leaves: encodeLeaves(leaves), after }, (reply) => {
      if (reply.kind !== 'leaves') return this.#end('failed');
      const theirs = decodeLeafRows(reply.rows);
      const last = reply.more ? (theirs.at(-1)?.key ?? null) : null;
      const next = last === null ? (): void => this.#nextLeaves() : (): void => this.#listRows(leaves, last);
      this.#differing = this.#differingRows(theirs, this.ports.tree.list(leaves, after, last, Infinity).rows);
      this.#afterRepairs = next;
      this.#repairSome();
    });
  }

  #differingRows(theirs: readonly LeafRow[], ours: readonly LeafRow[]): RowKey[] {
    const listed = new Map(ours.map((row) => [rowId(row.key), row]));
    const differing: RowKey[] = [];
    for (const { key, digest } of theirs) {
      const id = rowId(key);
      // A row missing from the index by token may still be here, if its entry was lost.
      const ourDigest = listed.has(id) ? listed.get(id)!.digest : this.ports.tree.digest(key);
      listed.delete(id);
      if (digest !== null && ourDigest !== null && Buffer.compare(digest, ourDigest) !== 0) differing.push(key);
    }
    for (const { key, digest } of listed.values()) if (digest !== null) differing.push(key);
    this.counts.rowsCompared += theirs.length + listed.size;
    return differing.filter((key) => this.#isShared(key));
  }

  #isShared({ table }: RowKey): boolean {
    return this.ports.hasTable(table) && !this.#lackedThere.has(table);
  }

  #repairSome(): void {
    while (this.#differing.length > 0 && this.#repairs.size < REPAIRS_AT_ONCE) {
      const delayMs = this.pace.delayMs(this.ports.clock.monotonicMs());
      if (delayMs > 0) return this.#after(delayMs, () => this.#repairSome());
      this.#repair(this.#differing.shift()!);
    }
    if (this.#repairs.size === 0) this.#afterRepairs();
  }

  #repair(key: RowKey): void {
    const { rows, ask } = this.ports;
    const counted: AskPeer = (to, row, body, context, settle) => {
      this.counts.messages++;
      this.#count(body, row.table.length + row.row.length);
      return ask(to, row, body, context, (reply, error) => {
        if (reply !== null) this.#count(reply);
        if (error?.code === 'STORE_FAILED') this.#isUnwritable = true;
        if (error?.code === 'STORE_TABLE_UNKNOWN') {
          this.#lackedThere.add(row.table);
          this.#differing = this.#differing.filter((each) => this.#isShared(each));
        }
        settle(reply, error);
      });
    };
    const repair = new ReadRepair<void>(
      rows,
      counted,
      key,
      [{ node: this.peer, knowledge: null }],
      backgroundCall(this.ports.clock, 'anti-entropy', REPAIR_TIMEOUT_MS),
      () => {},
      (outcome) => {
        this.#repairs.delete(repair);
        if (this.#isDone) return;
        if (outcome.kind === 'repaired') this.counts.rowsRepaired++;
        if (outcome.kind === 'failed' && outcome.error.code === 'STORE_FAILED') this.#isUnwritable = true;
        if (this.#isUnwritable && this.isBrief) return this.#end('unwritable');
        // In a turn of its own, outside the callback in which the repair ended, because the next one may end at once too.
        this.#after(0, () => this.#repairSome());
      },
    );
    this.#repairs.add(repair);
    repair.start();
  }

  #ask(body: TreeRequestBody, onReply: (reply: PeerReply) => void): void {
    this.counts.messages++;
    this.#count(body);
    this.#call = this.ports.askTree(
      this.peer,
      body,
      backgroundCall(this.ports.clock, 'anti-entropy', ANSWER_TIMEOUT_MS),
      (reply) => {
        if (this.#isDone) return;
        if (reply === null) return this.#end('failed');
        this.#count(reply);
        try {
          onReply(reply);
        } catch (error) {
          // The reply cannot be decoded, or the table cannot be read, which is handled elsewhere.
          if (!(error instanceof TriptychError)) throw error;
          this.#end('failed');
        }
      },
    );
  }

  #count(body: RowRequestBody | TreeRequestBody | PeerReply, keyBytes = 0): void {
    const bytes = payloadBytes(body) + keyBytes;
    this.counts.bytes += bytes;
    this.pace.sent(bytes, this.ports.clock.monotonicMs());
  }

  #after(delayMs: number, task: () => void): void {
    this.#cancelTimer();
    this.#cancelTimer = this.ports.clock.after(delayMs, task);
  }

  #end(outcome: ExchangeOutcome): void {
    if (this.#isDone) return;
    this.stop();
    this.settle(outcome);
  }
}

function payloadBytes(body: object): number {
  let bytes = 0;
  for (const value of Object.values(body)) if (value instanceof Uint8Array) bytes += value.length;
  return bytes;
}
