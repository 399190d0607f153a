/**
 * One anti-entropy comparison with one peer. It descends both Merkle trees to the differing leaves, lists their rows, and repairs
 * each differing row on both sides. The trees only locate differences; they never decide which side is right.
 *
 * The exchange pauses before it compares rows, so that in-flight writes can reach the peer. It pauses once per tree response, and
 * a response covers up to 1,000 leaves. Pausing once per page of rows would add half an hour when most leaves differ.
 *
 * Rows are repaired with read repair: pull what this node lacks, make it durable, and push what the peer lacks. Removals
 * replicate like adds, so the side that missed a removal does not send the item back. Rows that are damaged on either side are
 * left to row-rebuild.ts, and tables that one side lacks are skipped.
 */
import type { Subscription } from 'rxjs';
import { TriptychError, type NodeId, type RowKey } from '@app/contracts';
import type { Cancel, RateLimit } from '@app/time';
import { knob } from '../../core/knob.js';
import { rangesOfLeaves } from '../../core/merkle/leaf-ranges.js';
import { decodeLeafRows, encodeLeaves, type LeafRow } from '../../core/merkle/leaf-rows.js';
import { MerkleDiff } from '../../core/merkle/merkle-diff.js';
import { tokenIndexKey } from '../../core/row/token-index.js';
import type { PeerReply, RowRequestBody, TreeRequestBody } from '../../ports/transport.js';
import { backgroundCall, type AskPeer, type RowPeerPorts, type SendToPeer } from '../ask-peer.js';
import type { ClusterView } from '../membership/cluster-view.js';
import { ReadRepair } from './read-repair.js';
import { rowId } from '../rows/row-records.js';
import type { TableWalker } from '../walk/table-walker.js';
import type { LeafPage, RowTree } from './row-tree.js';
import type { Scheduler } from '../../ports/scheduler.js';

export interface TreeExchangePorts extends RowPeerPorts {
  readonly view: Pick<ClusterView, 'self'>;
  readonly tree: RowTree;
  readonly scheduler: Scheduler;
  readonly walker: TableWalker;
  readonly askTree: SendToPeer<TreeRequestBody>;
  /** Whether this node has the table. A peer that runs another release may have more tables. */
  readonly hasTable: (table: string) => boolean;
}

export interface ExchangeCounts {
  rowsCompared: number;
  rowsRepaired: number;
  messages: number;
  /** Payload sent and received (keys, hashes, knowledge and differences), excluding message envelopes. */
  bytes: number;
}

/**
 * - `compared`: all differences were examined, and repaired where possible.
 * - `unready`: the peer is still building its tree.
 * - `unwritable`: the disk on either side is rejecting writes.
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
  /** Tables that the peer reported as unknown. */
  readonly #lackedThere = new Set<string>();
  #isDone = false;
  #hasDiffered = false;
  #isUnwritable = false;

  /**
   * @param isBrief whether to stop at the first rejected disk write. Set if a disk rejected writes in the previous exchange,
   *   because that exchange already transferred all it could.
   */
  constructor(
    private readonly ports: TreeExchangePorts,
    private readonly peer: NodeId,
    slots: Uint8Array,
    private readonly pace: RateLimit,
    private readonly rowsPerPage: () => number,
    private readonly lag: () => number,
    private readonly counts: ExchangeCounts,
    private readonly isBrief: boolean,
    private readonly settle: (outcome: ExchangeOutcome) => void,
  ) {
    this.#diff = new MerkleDiff(ports.tree.over(slots));
  }

  start(): void {
    this.#descend();
  }

  /** Cancels the comparison without calling `settle`. Writes that were already requested still take effect. */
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
    this.#listRows(this.#leaves.splice(0, knob(LEAVES_PER_PAGE)), null);
  }

  #listRows(leaves: readonly number[], after: RowKey | null): void {
    const lag = Math.min(1, this.lag());
    this.#ask(
      { kind: 'leaves', from: this.ports.view.self, leaves: encodeLeaves(leaves), after, ...(lag > 0.5 && { lag }) },
      (reply) => {
        if (reply.kind !== 'leaves') return this.#end('failed');
        const theirs = { rows: decodeLeafRows(reply.rows), more: reply.more };
        const rowCount = 2 * this.rowsPerPage();
        this.#cancelTimer();
        this.#cancelTimer = this.ports.walker.byToken(
          { kind: 'anti-entropy', delayMs: 0, ranges: rangesOfLeaves(leaves), after, rowCount },
          (cursor) => this.#comparePage(theirs, cursor, rowCount),
          (page) => {
            if (page === null) return this.#end('failed');
            const { differing, last } = page;
            this.#differing = differing;
            this.#afterRepairs = last === null ? (): void => this.#nextLeaves() : (): void => this.#listRows(leaves, last);
            this.#repairSome();
          },
        );
      },
    );
  }

  /** `last` is the row after which the next page of these leaves begins, if there is one. */
  #comparePage(theirs: LeafPage, cursor: Iterable<RowKey>, limit: number): { differing: RowKey[]; last: RowKey | null } {
    const theirLast = theirs.more ? (theirs.rows.at(-1)?.key ?? null) : null;
    const ours = this.ports.tree.list(cursor, theirLast, limit);
    if (!ours.more) return { differing: this.#differingRows(theirs.rows, ours.rows), last: theirLast };
    // This node has many more rows in the range than the peer, so the page ends at the last local row listed.
    const last = ours.rows.at(-1)!.key;
    const end = tokenIndexKey(last);
    const within = theirs.rows.filter(({ key }) => Buffer.compare(tokenIndexKey(key), end) <= 0);
    return { differing: this.#differingRows(within, ours.rows), last };
  }

  #differingRows(theirs: readonly LeafRow[], ours: readonly LeafRow[]): RowKey[] {
    const listed = new Map(ours.map((row) => [rowId(row.key), row]));
    const differing: RowKey[] = [];
    for (const { key, digest } of theirs) {
      const id = rowId(key);
      // A row that was not listed may still exist here if its token index entry was lost.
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
    while (this.#differing.length > 0 && this.#repairs.size < (this.ports.scheduler.isServing ? 1 : REPAIRS_AT_ONCE)) {
      const delayMs = this.pace.waitMs(this.ports.clock.monotonicMs());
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
        // Continue in a new event loop iteration to avoid recursion, because the next repair may also end synchronously.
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
          // The reply is malformed or the table is unreadable. An unreadable table is handled elsewhere.
          if (!(error instanceof TriptychError)) throw error;
          this.#end('failed');
        }
      },
    );
  }

  #count(body: RowRequestBody | TreeRequestBody | PeerReply, keyBytes = 0): void {
    const bytes = payloadBytes(body) + keyBytes;
    this.counts.bytes += bytes;
    this.pace.spend(bytes, this.ports.clock.monotonicMs());
  }

  #after(delayMs: number, task: () => void): void {
    this.#cancelTimer();
    this.#cancelTimer = this.ports.scheduler.after('anti-entropy', delayMs, task);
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
