/**
 * The ChangeFeed of the built-in engine. It keeps one invariant for each node (F42): every write that the node holds has been
 * reported, is in its journal after the cursor, or is in a leaf that remains to be scanned. A new follower, a new node and a lost
 * journal are therefore the same case, and a node that is down is simply read later.
 */
import { catchError, defer, forkJoin, map, type Observable, of } from 'rxjs';
import {
  type CallContext,
  type JournalCursor,
  type JournalPartReply,
  type JournalRequest,
  type NodeId,
  PART_LEAVES,
  PATTERNS,
  type RingMember,
  type RowKey,
} from '@app/contracts';
import type { ChangeFeed, FeedPage, FeedRequest } from '@app/list-store';
import { namesOf } from '@app/store';
import type { Clock } from '@app/time';
import type { ChangeHints } from './change-hints.js';
import { emptyOnQuorum } from './empty-rows.js';
import type { PlacedRing } from './placed-ring.js';
import type { StoreTransport } from './store-transport.js';

interface NodePosition {
  readonly cursor: JournalCursor;
  /** The first leaf of the part that has not been scanned since the last gap. */
  readonly scannedTo: number;
  /** Set while the scan belongs to a pass that began without a position, and has met no gap (F49). 0.4.0 drops the flag. */
  readonly skipsEmpty?: true | undefined;
}

type Position = Readonly<Partial<Record<NodeId, NodePosition>>>;

interface Reply extends JournalPartReply, NodePosition {
  readonly node: NodeId;
}

const TIMEOUT_MS = 2_000;
/** A node that is known to be down must not hold back the changes of the others. */
const DOWN_TIMEOUT_MS = 100;

export class JournalFeed implements ChangeFeed<Position> {
  readonly isResumable = true;
  /** The nodes whose last call failed. No scan waits for them. */
  readonly #silent = new Set<NodeId>();

  constructor(
    private readonly ring: () => PlacedRing | null,
    private readonly transport: StoreTransport,
    private readonly clock: Clock,
    private readonly hints: Pick<ChangeHints, 'ofJournals'>,
  ) {}

  storeId(): string | null {
    return this.ring()?.reply.clusterId ?? null;
  }

  partOf(key: RowKey): number {
    return Math.floor(namesOf(key).leaf / PART_LEAVES);
  }

  /** Needs a `storeId`. Fails only if every node fails. */
  read({ parts, mayScan, ...list }: FeedRequest<Position>, context: CallContext): Observable<FeedPage<Position>[]> {
    return defer(() => {
      const ring = this.ring()!;
      const askedAtMs = this.clock.monotonicMs();
      const { members } = ring.reply;
      const responsive = members.filter(({ node }) => !this.#silent.has(node));
      const starts = parts.map(({ position }) => Math.min(...responsive.map(({ node }) => position?.[node]?.scannedTo ?? 0)));
      const scannedAt = mayScan ? starts.findIndex((leaf) => leaf < PART_LEAVES) : -1;
      const requestTo = ({ node }: RingMember): JournalRequest => ({
        ...list,
        parts: parts.map(({ part, position, lagMs }, at) => ({
          part,
          ...(position?.[node] && { cursor: position[node].cursor }),
          ...(lagMs !== undefined && { lagMs }),
          ...(at === scannedAt && { scanFrom: starts[at]! }),
        })),
      });
      return forkJoin(members.map((member) => this.#call(member, requestTo(member), context))).pipe(
        map((outcomes) => {
          if (outcomes.every(({ pages }) => pages === undefined)) throw outcomes[0]!.error;
          return parts.map(({ position = {} }, at) => {
            const replies = members.flatMap(({ node }, index): Reply[] => {
              const page = outcomes[index]!.pages?.[at];
              if (page === undefined) return [];
              const skipsEmpty = mayStillSkip(position, node, page) || undefined;
              return [{ ...page, node, scannedTo: page.hasGap ? 0 : position[node]!.scannedTo, skipsEmpty }];
            });
            const { isCurrent, ...page } = pageOf(ring, list.table, position, replies, starts[at]!);
            return isCurrent ? { ...page, currentAtMs: askedAtMs } : page;
          });
        }),
      );
    });
  }

  wait({ parts, ...list }: Omit<FeedRequest<Position>, 'mayScan'>): Observable<void> {
    return this.hints.ofJournals(({ node }) =>
      this.#silent.has(node) || parts.some(({ position }) => position?.[node]?.scannedTo !== PART_LEAVES)
        ? null
        : { ...list, parts: parts.map(({ part, position }) => ({ part, cursor: position![node]!.cursor })) },
    );
  }

  #call(
    member: RingMember,
    request: JournalRequest,
    context: CallContext,
  ): Observable<{ pages?: JournalPartReply[]; error?: unknown }> {
    const deadlineMs = this.clock.monotonicMs() + (this.transport.isDown(member) ? DOWN_TIMEOUT_MS : TIMEOUT_MS);
    return this.transport.call(member, PATTERNS.journal, request, { ...context, deadlineMs }).pipe(
      map((pages) => {
        this.#silent.delete(member.node);
        return { pages: pages as JournalPartReply[] };
      }),
      catchError((error: unknown) => {
        this.#silent.add(member.node);
        return of({ error });
      }),
    );
  }
}

/** A node that responds for the first time has lost nothing, so it joins a pass that skips. */
const mayStillSkip = (position: Position, node: NodeId, { hasGap }: JournalPartReply): boolean =>
  position[node] === undefined
    ? Object.values(position).every((other) => other!.skipsEmpty)
    : position[node].skipsEmpty === true && !hasGap;

function pageOf(
  ring: PlacedRing,
  table: string,
  before: Position,
  replies: readonly Reply[],
  scanFrom: number,
): FeedPage<Position> & { readonly isCurrent: boolean } {
  // A node with unread entries has not reported all that its digests show.
  const hasScan = replies.every(({ scan, more }) => scan !== undefined && !more);
  const upTo = hasScan ? Math.min(...replies.map(({ scan }) => scan!.upTo)) : 0;
  const position: Record<NodeId, NodePosition> = {};
  for (const { node } of ring.reply.members) if (before[node] !== undefined) position[node] = before[node];
  for (const { node, cursor, scannedTo: from, skipsEmpty } of replies) {
    const scannedTo = from < scanFrom ? from : Math.max(from, upTo);
    position[node] = { cursor, scannedTo, ...(skipsEmpty && scannedTo < PART_LEAVES && { skipsEmpty }) };
  }
  const current = new Set(replies.flatMap(({ node, more }) => (more || position[node]!.scannedTo < PART_LEAVES ? [] : node)));
  const quorum = ring.replicasNeeded('QUORUM');
  const hasQuorums = (among: readonly NodeId[]): boolean => {
    const counted = new Set(among);
    return ring.sets.sets.every(({ nodes }) => nodes.filter((node) => counted.has(node)).length >= quorum);
  };
  return {
    changed: [...new Set(replies.flatMap(({ changed }) => changed))],
    ...(hasScan ? unreportedRows(ring, table, replies, upTo) : { scanned: [], empty: [] }),
    position,
    startsOver: replies.some(({ hasGap }) => hasGap) && !hasQuorums(replies.flatMap(({ node, hasGap }) => (hasGap ? [] : node))),
    more: current.size < replies.length,
    isCurrent: hasQuorums([...current]),
  };
}

/** Omits a row whose state a quorum has already reported (F43), so that a node's restart causes few deliveries. */
function unreportedRows(
  ring: PlacedRing,
  table: string,
  replies: readonly Reply[],
  upTo: number,
): Pick<FeedPage<Position>, 'scanned' | 'empty'> {
  const copies = replies.flatMap(({ node, scan, scannedTo }) =>
    scan!.rows.flatMap(({ leaf, ...copy }) => (leaf < upTo ? { ...copy, node, isReported: leaf < scannedTo } : [])),
  );
  const maySkip = replies.every(({ skipsEmpty, scannedTo }) => skipsEmpty || scannedTo >= upTo);
  const isEmpty = emptyOnQuorum(
    ring,
    replies.map(({ node, scan }) => ({ ...scan, node })),
  );
  const [scanned, empty]: [string[], string[]] = [[], []];
  for (const [row, own] of Map.groupBy(copies, (copy) => copy.row)) {
    const replicas = ring.replicasOf({ table, row }).map(({ node }) => node);
    const reported = own.filter(({ node, digest, isReported }) => isReported && digest !== null && replicas.includes(node));
    const isKnown = (digest: string | null): boolean =>
      reported.filter((copy) => copy.digest === digest).length >= ring.replicasNeeded('QUORUM');
    if (own.every(({ digest, isReported }) => isReported || isKnown(digest))) continue;
    (maySkip && isEmpty({ table, row }, own) ? empty : scanned).push(row);
  }
  return { scanned, empty };
}
