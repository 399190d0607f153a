/** In-memory partitions with Cassandra's conflict rule: the higher stamp wins, and a removal or else the greater entry wins a tie. */
import { hash } from 'node:crypto';
import type { CountRequest, RowKey } from '@app/contracts';
import { defer, type Observable, of } from 'rxjs';
import type {
  Coordinated,
  HolderRange,
  Holders,
  PartitionCall,
  Partitions,
  Mutation,
  RowRead,
  RowHead,
  RowPlaces,
  StoredItem,
  TableRow,
  TokenRange,
} from '../partitions.js';
import { entriesOf, storedItem } from '../item-columns.js';

interface Stamped<T> {
  readonly stamp: number;
  readonly value: T;
}

interface ItemRow {
  position?: Stamped<string | null>;
  value?: Stamped<{ readonly bytes: Uint8Array; readonly writtenAtMs: number }>;
  readonly fields: Map<string, Stamped<string>>;
  /** The stamp of the tombstone, which hides all columns up to and including this stamp. */
  removed: number;
}

interface Partition {
  head: Stamped<number>;
  /** The stamp of the range tombstone, which applies to every item. */
  cleared: number;
  readonly items: Map<string, ItemRow>;
}

const tokenOf = (row: string): bigint => BigInt.asIntN(64, BigInt(`0x${hash('md5', row).slice(0, 16)}`));

export class MemoryPartitions implements Partitions {
  readonly #partitions = new Map<string, Partition>();

  readItems(key: RowKey, items: readonly string[], _call?: PartitionCall): Observable<RowRead> {
    return defer(() =>
      of({ head: this.#head(key), items: this.#items(key).filter(({ item }) => items.includes(item)), hasFields: true }),
    );
  }

  readRow(key: RowKey, limit: number, _call?: PartitionCall): Observable<RowRead & { isWhole: boolean }> {
    return defer(() => {
      const items = this.#items(key).sort((a, b) => (a.item < b.item ? -1 : 1));
      return of({ head: this.#head(key), items: items.slice(0, limit), isWhole: items.length <= limit });
    });
  }

  readPlaces(key: RowKey, _call?: PartitionCall): Observable<RowPlaces> {
    return defer(() => of({ head: this.#head(key), places: this.#items(key).map(({ item, position }) => ({ item, position })) }));
  }

  write(key: RowKey, { stamp, head, changes }: Mutation, _call?: PartitionCall): Observable<Coordinated> {
    return defer(() => {
      const partition = this.#partition(key);
      if (head.stamp > partition.head.stamp)
        partition.head = { stamp: head.stamp, value: head.itemCount ?? partition.head.value };
      for (const change of changes) {
        if (change.kind === 'clear') {
          partition.cleared = Math.max(partition.cleared, stamp);
          continue;
        }
        const name =
          change.kind === 'place' ? change.place.item : typeof change.item === 'string' ? change.item : change.item.item;
        const own = ('stamp' in change ? change.stamp : undefined) ?? stamp;
        let row = partition.items.get(name);
        if (row === undefined) partition.items.set(name, (row = { fields: new Map(), removed: 0 }));
        if (change.kind === 'remove') row.removed = Math.max(row.removed, own);
        else if (change.kind === 'unplace') {
          if (change.stamp >= (row.position?.stamp ?? 0)) row.position = { stamp: change.stamp, value: null };
        } else if (change.kind === 'merge') {
          for (const [entry, value] of Object.entries(entriesOf(change, stamp))) {
            const old = row.fields.get(entry) ?? { stamp: 0, value: '' };
            if (change.generation > old.stamp || (change.generation === old.stamp && value > old.value))
              row.fields.set(entry, { stamp: change.generation, value });
          }
        } else {
          const { position } = change.kind === 'place' ? change.place : change.item;
          if (own > (row.position?.stamp ?? 0)) row.position = { stamp: own, value: position };
        }
        if (change.kind === 'put' && own > (row.value?.stamp ?? 0)) {
          row.value = { stamp: own, value: { bytes: Uint8Array.from(change.item.value), writtenAtMs: change.item.writtenAtMs } };
        }
      }
      return of({});
    });
  }

  readTable({ table, after, to, limit, findsEmpty }: TokenRange, _call?: PartitionCall): Observable<readonly TableRow[]> {
    return defer(() => {
      const rows = [...this.#partitions].map(([key, { head }]) => ({
        key: JSON.parse(key) as [string, string],
        stamp: head.stamp,
      }));
      const isEmpty = (key: RowKey): boolean => this.#head(key).itemCount <= 0 && this.#items(key).length === 0;
      const written = rows
        .filter(({ key, stamp }) => key[0] === table && stamp > 0)
        .map(({ key: [, row], stamp }) => ({ row, token: tokenOf(row), stamp }));
      return of(
        written
          .filter(({ token }) => token > after && token <= to)
          .sort((a, b) => (a.token < b.token ? -1 : 1))
          .slice(0, limit)
          .map((found) => ({ ...found, ...(findsEmpty && isEmpty({ table, row: found.row }) && { isEmpty: true as const }) })),
      );
    });
  }

  readHolders({ from, limit, ...request }: HolderRange, _call?: PartitionCall): Observable<Holders> {
    return defer(() => {
      const all = this.#holders(request)
        .sort()
        .map((row) => ({ row, token: tokenOf(row) }));
      const left = all.filter(({ token }) => token >= from).sort((a, b) => Number(a.token - b.token));
      return of({ holders: left.slice(0, limit), hasMore: left.length > limit });
    });
  }

  count(request: CountRequest, _call?: PartitionCall): Observable<number> {
    return defer(() => of(this.#holders(request).length));
  }

  #holders({ table, item }: CountRequest): string[] {
    return [...this.#partitions.keys()]
      .map((text) => JSON.parse(text) as [string, string])
      .flatMap(([of, row]) => (of === table && this.#items({ table, row }).some((stored) => stored.item === item) ? row : []));
  }

  #head(key: RowKey): RowHead {
    const { head } = this.#partition(key);
    return { stamp: head.stamp, itemCount: head.value };
  }

  #items(key: RowKey): StoredItem[] {
    const { items, cleared } = this.#partition(key);
    return [...items].flatMap(([item, { position, value, fields, removed: own }]) => {
      const removed = Math.max(own, cleared);
      const isLive = <T>(column: Stamped<T> | undefined): column is Stamped<T> => column !== undefined && column.stamp > removed;
      const entries = [...fields].filter(([, column]) => isLive(column) && column.stamp >= (value?.stamp ?? 0));
      const columns = {
        value: isLive(value) ? { value: value.value.bytes, writtenAtMs: value.value.writtenAtMs, stamp: value.stamp } : null,
        position: isLive(position) ? position.value : null,
        positionStamp: position?.stamp,
        fields: entries.length === 0 ? null : Object.fromEntries(entries.map(([entry, column]) => [entry, column.value])),
      };
      return storedItem(item, columns) ?? [];
    });
  }

  #partition({ table, row }: RowKey): Partition {
    const name = JSON.stringify([table, row]);
    let found = this.#partitions.get(name);
    if (found === undefined) this.#partitions.set(name, (found = { head: { stamp: 0, value: 0 }, cleared: 0, items: new Map() }));
    return found;
  }
}
