/** Computes the lag of followers from their stored progress. Store nodes do so for their own rows, and gateways for Cassandra. */
import { FOLLOWER_PARTS, followersOfRow, type FollowerLag, type Item, LIST_NAME_PATTERN, type RowKey } from '@app/contracts';
import { decodeProgress, progressPrefixes } from './follower-progress.js';

export interface ProgressRow {
  readonly key: RowKey;
  readonly items: readonly Item[];
}

/** What a running follower has said about all but some of its parts. */
type Report = FollowerLag & { readonly unknownParts?: readonly number[] | undefined };

interface SeenPart {
  readonly part: number;
  readonly writtenAtMs: number;
  /** In ms since 1970. */
  readonly currentAtMs: number;
  /** The monotonic time since which the item has had that date. */
  readonly sinceMs: number;
  readonly hasUnreadableValues: boolean;
}

export class StoredLags {
  /** By row and item. */
  #seen = new Map<string, SeenPart>();

  constructor(
    private readonly storeId: string,
    private readonly clock: { monotonicMs(): number; wallMs(): number },
  ) {}

  /** @param reports take precedence over the stored progress */
  of(rows: readonly ProgressRow[], reports: readonly Report[] = []): FollowerLag[] {
    const seen = new Map<string, SeenPart>();
    const lags = rows.flatMap(({ key, items: row }) => {
      const { list, application } = followersOfRow(key);
      return [...this.#partsIn(row, list)].map(([follower, items]): FollowerLag => {
        const report = reports.find((one) => one.follower === follower && one.list === list && one.application === application);
        const { unknownParts, ...reported } = report ?? { list, follower, application, lagMs: 0, unknownParts: undefined };
        const parts = items.map((item) => this.#see(`${key.row}/${item.item}`, item, seen));
        const lagsMs = parts.filter(({ part }) => unknownParts?.includes(part) ?? true).map((part) => this.#storedLagMs(part));
        return {
          ...reported,
          lagMs: Math.round(Math.max(reported.lagMs, ...lagsMs)),
          ...(parts.some(({ hasUnreadableValues }) => hasUnreadableValues) && { hasUnreadableValues: true }),
        };
      });
    });
    this.#seen = seen;
    return lags;
  }

  /** Returns the items `FOLLOWER.SCOPE.part.N` of this store, by follower. */
  #partsIn(row: readonly Item[], list: string): Map<string, Item[]> {
    const parts = row.filter((item) => partOf(item) < FOLLOWER_PARTS);
    const own = new Map<string, Item[]>();
    for (const [follower, items] of Map.groupBy(parts, ({ item }) => item.split('.')[0]!)) {
      const prefixes = LIST_NAME_PATTERN.test(follower) ? progressPrefixes(follower, list, this.storeId) : [];
      const inScope = items.filter(({ item }) => prefixes.some((prefix) => item.startsWith(prefix)));
      if (inScope.length > 0) own.set(follower, inScope);
    }
    return own;
  }

  /** Decodes an item only if it has changed. */
  #see(id: string, item: Item, seen: Map<string, SeenPart>): SeenPart {
    const { value, writtenAtMs } = item;
    let part = this.#seen.get(id);
    if (part?.writtenAtMs !== writtenAtMs) {
      const { currentAtMs, unreadableWith } = Object(decodeProgress(value)) as { currentAtMs?: number; unreadableWith?: string };
      // 0.4.0 saves no date. It writes the item whenever its position advances.
      part = {
        part: partOf(item),
        writtenAtMs,
        currentAtMs: Number.isSafeInteger(currentAtMs) ? currentAtMs! : writtenAtMs,
        sinceMs: this.clock.monotonicMs(),
        hasUnreadableValues: unreadableWith !== undefined,
      };
    }
    seen.set(id, part);
    return part;
  }

  /** The lag grows even while a wrong clock puts the date in the future. */
  #storedLagMs({ currentAtMs, sinceMs }: SeenPart): number {
    const { clock } = this;
    return Math.max(clock.wallMs() - currentAtMs, clock.monotonicMs() - sinceMs);
  }
}

/** Returns NaN for any other item. */
const partOf = ({ item }: Item): number => Number(/^[^.]+\.[^.]+\.part\.(\d+)$/.exec(item)?.[1]);
