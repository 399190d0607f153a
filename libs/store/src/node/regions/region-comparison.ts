/**
 * One comparison with one replica in another region. It finds the differing leaves (range-diff.ts), lists their rows, and pulls
 * the rows that differ, in batches. It never pushes across regions, because the other region runs its own rounds. Each
 * pulled difference is forwarded to the row's local replicas, so it is normally transferred once.
 */
import {
  bufferCount,
  catchError,
  concatMap,
  defer,
  EMPTY,
  expand,
  forkJoin,
  from,
  last,
  map,
  mergeMap,
  Observable,
  of,
  reduce,
  tap,
  toArray,
} from 'rxjs';
import { TriptychError, type NodeId, type RowKey } from '@app/contracts';
import type { Clock, RateLimit } from '@app/time';
import type { HybridLogicalClock } from '../../core/causality/hybrid-logical-clock.js';
import { decodeLeafRows, encodeLeaves, type LeafRow } from '../../core/merkle/leaf-rows.js';
import {
  encodeQuestion,
  firstRanges,
  LEAF_DEPTH,
  packBits,
  RANGES_PER_QUESTION,
  readAnswer,
  splitRanges,
  type Ranges,
} from '../../core/regions/range-diff.js';
import { decodeDifference, encodeKnowledge } from '../../core/row/row-difference.js';
import { sameBytes } from '../../core/row/row-header.js';
import type { PullReplyBody, PullRequestBody } from '../../ports/region-transport.js';
import { backgroundCall, type RowPeerPorts } from '../ask-peer.js';
import type { ClusterView } from '../membership/cluster-view.js';
import type { RowTree } from '../repair/row-tree.js';
import type { TableWalker } from '../walk/table-walker.js';
import type { LinkedRegion } from './linked-region.js';
import { crossingHashes, LEAVES_PER_LISTING, maskName, ROWS_PER_PULL } from './pull-source.js';
import type { RegionLinks } from './region-links.js';
import { isContained } from '../containment.js';

export interface ComparisonPorts extends RowPeerPorts {
  readonly view: Pick<ClusterView, 'placementOf'>;
  readonly tree: RowTree;
  readonly walker: TableWalker;
  readonly links: RegionLinks;
  readonly hlc: HybridLogicalClock;
  readonly tables: ReadonlyMap<string, unknown>;
  /** See `MembershipLayer` in node-layers.ts. */
  readonly requestTable: (table: string) => boolean;
  readonly isDown: (node: NodeId) => boolean;
}

export interface Comparison {
  readonly region: LinkedRegion;
  readonly source: NodeId;
  /** The source rejects requests unless it is in this epoch. */
  readonly epoch: number;
  /** A mask over the ring, with 1 for each slot to compare. */
  readonly slots: Uint8Array;
  readonly pace: RateLimit;
  readonly counts: { rowsPulled: number; pulledBytes: number };
  /** Receives the share of the differing leaves that has been pulled, from 0 to 1. */
  readonly onProgress: (share: number) => void;
}

type Reply<Kind> = Extract<PullReplyBody, { kind: Kind }>;

/** Lets in-flight writes arrive, so that they do not cause a listing. */
const ARRIVAL_PAUSE_MS = 1_000;
const LISTINGS_AT_ONCE = 4;
/** Limits concurrent row writes per listing, because client requests queue behind them on this node and on its peers. */
const ROWS_AT_ONCE = 8;
const ANSWER_TIMEOUT_MS = 10_000;
const PUSH_TIMEOUT_MS = 2_000;
/** A pulled row's rate limit cost in addition to its bytes, because writing small rows is CPU-bound. */
const ROW_COST_BYTES = 1_024;

export class RegionComparison {
  #problem: string | null = null;

  constructor(
    private readonly ports: ComparisonPorts,
    private readonly options: Comparison,
  ) {}

  /**
   * Emits null once this node durably has everything that the source had in the slots. Emits a reason if some rows had to be
   * omitted, and fails if a call or a write fails. Unsubscribing stops the comparison; pending writes still complete.
   */
  run(): Observable<string | null> {
    return this.#differingLeaves(firstRanges(this.options.slots)).pipe(
      concatMap((leaves) => this.#pullLeaves(leaves)),
      map(() => this.#problem),
    );
  }

  #differingLeaves(ranges: Ranges): Observable<readonly number[]> {
    const { depth } = ranges;
    return this.#differing(ranges).pipe(
      concatMap((indexes) => {
        if (indexes.length === 0) return of(indexes);
        if (depth < LEAF_DEPTH) return this.#differingLeaves(splitRanges({ depth, indexes }, this.options.slots));
        return pause(this.ports.clock, ARRIVAL_PAUSE_MS).pipe(concatMap(() => this.#differing({ depth, indexes })));
      }),
    );
  }

  #differing({ depth, indexes }: Ranges): Observable<number[]> {
    const { slots } = this.options;
    const bits = packBits(slots);
    const compare = (asked: number[], mask: string | Uint8Array): Observable<number[]> =>
      this.#ask('compared', () => ({
        kind: 'compare',
        slots: mask,
        hashes: encodeQuestion(crossingHashes(this.ports, slots), { depth, indexes: asked }),
      })).pipe(
        concatMap(({ differing }) =>
          differing === null && mask !== bits ? compare(asked, bits) : of(readAnswer(asked, differing ?? NO_BYTES)),
        ),
      );
    return from(indexes).pipe(
      bufferCount(RANGES_PER_QUESTION),
      concatMap((asked) => compare(asked, maskName(bits))),
      reduce((all, some) => all.concat(some), [] as number[]),
    );
  }

  #pullLeaves(leaves: readonly number[]): Observable<unknown> {
    const listingCount = Math.ceil(leaves.length / LEAVES_PER_LISTING);
    let doneCount = 0;
    return from(leaves).pipe(
      bufferCount(LEAVES_PER_LISTING),
      mergeMap(
        (some) =>
          repeatWhile<RowKey | null>(
            null,
            (after) => this.#pullPage(some, after),
            (after) => after !== null,
          ),
        LISTINGS_AT_ONCE,
      ),
      tap(() => this.options.onProgress(++doneCount / listingCount)),
      last(null, null),
    );
  }

  /** Emits the row after which the listing continues, or null at its end. */
  #pullPage(leaves: readonly number[], after: RowKey | null): Observable<RowKey | null> {
    return this.#ask('listed', () => ({ kind: 'list', leaves: encodeLeaves(leaves), after })).pipe(
      concatMap(({ rows, more }) => {
        this.#received(rows.length);
        const listed = decodeLeafRows(rows);
        return this.#wantedOf(listed).pipe(
          concatMap((wanted) =>
            repeatWhile<readonly RowKey[]>(
              wanted,
              (keys) => this.#pullSome(keys),
              (keys) => keys.length > 0,
            ),
          ),
          map(() => (more ? (listed.at(-1)?.key ?? null) : null)),
        );
      }),
    );
  }

  /** Compares a listing with this node's rows, in a slice. */
  #wantedOf(listed: readonly LeafRow[]): Observable<RowKey[]> {
    return new Observable((subscriber) =>
      this.ports.walker.atRows(
        { kind: 'regions', rows: listed.map(({ key }) => key) },
        () => listed.filter((row) => this.#isWanted(row)).map(({ key }) => key),
        (wanted, error) => {
          if (wanted === null) return subscriber.error(error);
          subscriber.next(wanted);
          subscriber.complete();
        },
      ),
    );
  }

  #isWanted({ key, digest }: LeafRow): boolean {
    const { tables, requestTable, tree, links } = this.ports;
    if (digest === null || links.isRegional(key) || !tables.has(key.table)) return false;
    if (!requestTable(key.table) || !this.options.region.crosses(key.table)) {
      this.#problem = `table ${key.table} is not yet in use in both regions, or its definitions differ`;
      return false;
    }
    // A damaged local row is rebuilt from local replicas first.
    return !sameBytes(digest, tree.digest(key) ?? digest);
  }

  /** Pulls the first rows with one message, and emits the rows that remain. */
  #pullSome(keys: readonly RowKey[]): Observable<readonly RowKey[]> {
    if (keys.length === 0) return of(keys);
    const asked = keys.slice(0, ROWS_PER_PULL);
    return this.#ask('differences', () => ({
      kind: 'pull',
      rows: asked.map((key) => [key.table, key.row, encodeKnowledge(this.ports.rows.header(key))]),
    })).pipe(
      concatMap(({ differences }) => {
        if (differences.length === 0 || differences.length > asked.length) throw this.#malformed();
        return from(differences).pipe(
          mergeMap((bytes, place) => (bytes === null ? EMPTY : this.#takeLater(asked[place]!, bytes)), ROWS_AT_ONCE),
          toArray(),
          map((unfinished) => [...unfinished.flat(), ...keys.slice(differences.length)]),
        );
      }),
    );
  }

  /** Defers `#take` to a new event loop iteration, because the previous row's write may have completed in an engine callback. */
  #takeLater(key: RowKey, bytes: Uint8Array): Observable<RowKey[]> {
    return pause(this.ports.clock, 0).pipe(
      concatMap(() => this.#take(key, bytes)),
      catchError((error: unknown) => {
        if (!isContained(error)) throw error;
        this.#problem = `a row of table ${key.table} cannot be processed`;
        return EMPTY;
      }),
    );
  }

  /** Stores a difference. Emits the row's key if more of the row remains to be pulled. */
  #take(key: RowKey, bytes: Uint8Array): Observable<RowKey[]> {
    const { rows, view, hlc, clock, isDown } = this.ports;
    const difference = decodeDifference(bytes);
    const isPartial = difference.kind === 'deltas' && difference.isPartial;
    for (const delta of difference.kind === 'deltas' ? difference.deltas : difference.snapshot.versions)
      hlc.observe(delta.hlc, clock.wallMs());
    this.#received(bytes.length, ROW_COST_BYTES);
    const stored$ = new Observable<null>((subscriber) =>
      rows.applyDifference(key, difference, (error) => {
        if (error !== undefined) return subscriber.error(error);
        if (!isPartial) this.options.counts.rowsPulled++;
        subscriber.next(null);
        subscriber.complete();
      }),
    );
    const peers = (view.placementOf(key)?.others ?? []).filter((peer) => !isDown(peer));
    return forkJoin([stored$, ...peers.map((peer) => this.#pushTo(peer, key, bytes))]).pipe(map(() => (isPartial ? [key] : [])));
  }

  /** Never fails, because a peer that misses the difference finds it in its own round. */
  #pushTo(peer: NodeId, key: RowKey, difference: Uint8Array): Observable<null> {
    const { ask, clock } = this.ports;
    return new Observable((subscriber) =>
      ask(peer, key, { kind: 'push', difference }, backgroundCall(clock, 'region-pull', PUSH_TIMEOUT_MS), () => {
        subscriber.next(null);
        subscriber.complete();
      }),
    );
  }

  /** Waits for the rate limit, then builds the request in a new iteration, because the tree must not be read in an engine callback. */
  #ask<Kind extends PullReplyBody['kind']>(expected: Kind, request: () => PullRequestBody): Observable<Reply<Kind>> {
    const { clock } = this.ports;
    const { region, source, epoch, pace } = this.options;
    const reply$ = new Observable<Reply<Kind>>((subscriber) =>
      region.ask(source, { ...request(), epoch }, ANSWER_TIMEOUT_MS, (reply, error) => {
        if (reply?.kind !== expected) return subscriber.error(error ?? this.#malformed());
        if (!(reply as PullReplyBody).isIntact)
          this.#problem = `${source} has damaged rows, or rows with field updates that are not active here`;
        subscriber.next(reply as PullReplyBody as Reply<Kind>);
        subscriber.complete();
      }),
    );
    return defer(() => pause(clock, pace.waitMs(clock.monotonicMs()))).pipe(concatMap(() => reply$));
  }

  #received(byteCount: number, extraBytes = 0): void {
    this.options.counts.pulledBytes += byteCount;
    this.options.pace.spend(byteCount + extraBytes, this.ports.clock.monotonicMs());
  }

  #malformed(): TriptychError {
    return new TriptychError('STORE_RECORD_CORRUPT', `${this.options.source} sent a malformed response`);
  }
}

/** Emits once after the delay, and always in a new event loop iteration. */
export const pause = (clock: Clock, delayMs: number): Observable<void> =>
  new Observable((subscriber) =>
    clock.after(delayMs, () => {
      subscriber.next();
      subscriber.complete();
    }),
  );

/** Runs `step` on its own result for as long as that result passes the test, and emits once at the end. */
const repeatWhile = <T>(first: T, step: (state: T) => Observable<T>, test: (state: T) => boolean): Observable<unknown> =>
  step(first).pipe(
    expand((state) => (test(state) ? step(state) : EMPTY)),
    last(),
  );

const NO_BYTES = new Uint8Array(0);
