/**
 * Reports the lag of each follower whose progress this node stores, so a stopped follower stays visible across restarts. A running
 * follower tells the node the lag of its parts (change-journals.ts), which is more recent, needs no wall clock, and takes precedence.
 */
import {
  FOLLOWER_PARTS,
  followersOfRow,
  type FollowerLag,
  type Item,
  LIST_NAME_PATTERN,
  PROGRESS_ROW_PREFIX,
  type RowKey,
  SYSTEM_TABLE,
} from '@app/contracts';
import { decodeProgress, progressPrefixes } from '@app/list-store';
import type { Clock } from '@app/time';
import { rowsIn } from '../node/walk/rows-in.js';
import { rethrowViolation } from '../node/store-error.js';
import type { StoreNode } from '../node/store-node.js';
import type { StorageEngine } from '../ports/storage-engine.js';

/** Several times the limit of save-progress.ts, which applies only to applications with a credential. */
const ITEMS_MAX = 2_048;

export interface FollowerLagPorts {
  readonly node: Pick<StoreNode, 'rows' | 'stats'>;
  readonly engine: Pick<StorageEngine, 'scan'>;
  readonly clusterId: string;
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
}

interface SeenPart {
  readonly part: number;
  readonly writtenAtMs: number;
  /** In ms since 1970. */
  readonly currentAtMs: number;
  /** The monotonic time since which the item has had that date. */
  readonly sinceMs: number;
  readonly hasUnreadableValues: boolean;
}

export class FollowerLags {
  /** By row and item. */
  #seen = new Map<string, SeenPart>();

  constructor(private readonly ports: FollowerLagPorts) {}

  read(): FollowerLag[] {
    const { node, engine } = this.ports;
    const reports = node.stats().followers;
    const seen = new Map<string, SeenPart>();
    const lags = unlessDamaged(() => [...rowsIn(engine, SYSTEM_TABLE, PROGRESS_ROW_PREFIX)]).flatMap((key) => {
      const { list, application } = followersOfRow(key);
      return [...this.#partsIn(key, list)].map(([follower, items]): FollowerLag => {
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

  /** Returns the items `FOLLOWER.SCOPE.part.N` of this cluster, by follower. */
  #partsIn(key: RowKey, list: string): Map<string, Item[]> {
    const parts = unlessDamaged(() => this.ports.node.rows.page(key, ITEMS_MAX).items).filter(
      (item) => partOf(item) < FOLLOWER_PARTS,
    );
    const own = new Map<string, Item[]>();
    for (const [follower, items] of Map.groupBy(parts, ({ item }) => item.split('.')[0]!)) {
      const prefixes = LIST_NAME_PATTERN.test(follower) ? progressPrefixes(follower, list, this.ports.clusterId) : [];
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
        sinceMs: this.ports.clock.monotonicMs(),
        hasUnreadableValues: unreadableWith !== undefined,
      };
    }
    seen.set(id, part);
    return part;
  }

  /** The lag grows even while a wrong clock puts the date in the future. */
  #storedLagMs({ currentAtMs, sinceMs }: SeenPart): number {
    const { clock } = this.ports;
    return Math.max(clock.wallMs() - currentAtMs, clock.monotonicMs() - sinceMs);
  }
}

/** A node with a damaged table must still report its state. The row's other replicas report the lag. */
function unlessDamaged<T>(read: () => readonly T[]): readonly T[] {
  try {
    return read();
  } catch (error) {
    rethrowViolation(error);
    return [];
  }
}

/** Returns NaN for any other item. */
const partOf = ({ item }: Item): number => Number(/^[^.]+\.[^.]+\.part\.(\d+)$/.exec(item)?.[1]);
