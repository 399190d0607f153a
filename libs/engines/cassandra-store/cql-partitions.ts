/** Implements Partitions with CQL statements. Each list is a partition whose first row is the head. */
import { type CountRequest, ID_PATTERN, nodeId, type RowKey, zoneId, type TriptychError } from '@app/contracts';
import {
  bufferCount,
  catchError,
  concatMap,
  defer,
  EMPTY,
  from,
  map,
  mergeMap,
  type Observable,
  type ObservableInput,
  of,
  tap,
  throwError,
  toArray,
} from 'rxjs';
import type {
  Coordinated,
  PartitionCall,
  Partitions,
  Change,
  HolderRange,
  Holders,
  ItemColumns,
  Mutation,
  Place,
  RowRead,
  RowHead,
  RowPlaces,
  StoredItem,
  TableRow,
  TokenRange,
} from './partitions.js';
import type { CqlOptions, CqlRows, CqlStatement } from './cql-session.js';
import { indexError, translateError } from './driver-errors.js';
import { entriesOf, FALLBACK_POSITION, positionOf, storedItem } from './item-columns.js';
import { HEAD, indexStatement, tableIn } from './schema.js';

type Row = CqlRows['rows'][number];

/**
 * The columns to select from a table without and with the column `fields`. A read repair copies only the selected columns, so every
 * selection names all columns of a row, if only by their write times. It would otherwise leave a replica with part of an item.
 */
type Selection = readonly [plain: string, withFields: string];

const SHARED = 'item, position, WRITETIME(value) AS written, WRITETIME(written_at) AS dated, stamp, item_count';
const WHOLE = `${SHARED}, value, written_at, WRITETIME(position) AS placed`;
const ITEM: Selection = [WHOLE, `${WHOLE}, fields`];
const PLACE: Selection = [SHARED, `${SHARED}, fields['${FALLBACK_POSITION}'] AS fallback, MAXWRITETIME(fields) AS merged`];
/** The head's `position` once the list has had an update. It tells a reader that the table has gained the column `fields`. */
const HAS_FIELDS = 'fields';
/** A page size that exceeds the maximum length of a list. */
const WHOLE_LIST = 100_000;
/** The page size for counting. The coordinator queries the replicas once per page. */
const COUNTED_AT_ONCE = 5_000;
/** The number of lists that one query confirms to be empty. */
const CONFIRMED_AT_ONCE = 100;

/** A CqlSession, or a test double that responds synchronously. */
export interface CqlCalls {
  execute(statement: CqlStatement, options: CqlOptions): ObservableInput<CqlRows>;
  batch(statements: readonly CqlStatement[], options: CqlOptions): ObservableInput<CqlRows>;
}

/** Counters since start-up, in the same shape as those of the built-in engine. */
export interface CallCounts {
  readonly requests: number;
  readonly attempts: number;
  /** Always 0, because the driver does not report failovers. */
  readonly failovers: number;
  /** Requests that were also sent to a second coordinator because the first was slow. */
  readonly hedges: number;
  readonly overtaken: number;
  readonly begunAnew: number;
}

export const NO_CALLS: CallCounts = { requests: 0, attempts: 0, failovers: 0, hedges: 0, overtaken: 0, begunAnew: 0 };

export class CqlPartitions implements Partitions {
  #requests = 0;
  #hedges = 0;

  /**
   * @param absentTables the tables that the keyspace lacked when this process connected
   * @param withFields the tables that are known to have the column `fields`; reads add to it
   */
  constructor(
    private readonly session: CqlCalls,
    private readonly keyspace: string,
    private readonly absentTables: readonly string[] = [],
    private readonly withFields: Set<string> = new Set(),
  ) {}

  readItems(key: RowKey, items: readonly string[], call: PartitionCall): Observable<RowRead> {
    return this.#select(ITEM, key, [HEAD, ...items], call, 1 + items.length).pipe(
      map((read) => ({ ...rowReadOf(read), hasFields: this.withFields.has(key.table) })),
    );
  }

  readRow(key: RowKey, limit: number, call: PartitionCall): Observable<RowRead & { readonly isWhole: boolean }> {
    return this.#select(ITEM, key, null, call, 1 + limit).pipe(map((read) => ({ ...rowReadOf(read), isWhole: !read.hasMore })));
  }

  readPlaces(key: RowKey, call: PartitionCall): Observable<RowPlaces> {
    return this.#select(PLACE, key, null, call, WHOLE_LIST).pipe(
      map((read) => ({ ...answered(read), head: headIn(read.rows), places: read.rows.flatMap((row) => placeOf(row) ?? []) })),
    );
  }

  write(key: RowKey, { stamp, head, changes }: Mutation, { consistency, timeoutMs }: PartitionCall): Observable<Coordinated> {
    const table = this.#table(key);
    const statements = [
      headStatement(
        head,
        table,
        key.row,
        changes.some(({ kind }) => kind === 'merge'),
      ),
      ...changes.map((change) => statementOf(change, stamp, table, key.row, this.withFields.has(key.table))),
    ];
    return this.#ask('write', () => this.session.batch(statements, { consistency, timeoutMs })).pipe(map(answered));
  }

  readTable({ table, after, to, limit, findsEmpty }: TokenRange, call: PartitionCall): Observable<readonly TableRow[]> {
    // The head is the first row of each partition. All its columns are selected for the sake of read repair.
    const query = `SELECT list, TOKEN(list) AS place, stamp, item_count, position FROM ${tableIn(this.keyspace, table)} WHERE TOKEN(list) > ? AND TOKEN(list) <= ? PER PARTITION LIMIT 1`;
    return this.#read({ query, parameters: [after, to] }, call, limit).pipe(
      concatMap(({ rows }) =>
        (findsEmpty ? this.#emptyAmong(table, rows, call) : of(new Set())).pipe(
          map((empty) =>
            rows.map(({ list, place, stamp }): TableRow => ({
              row: String(list),
              token: BigInt(place as bigint),
              stamp: Number(stamp ?? 0),
              ...(empty.has(list) && { isEmpty: true }),
            })),
          ),
        ),
      ),
      // A table that was never created has no rows to copy or compare. A failure on any other table must not be
      // mistaken for an empty result.
      catchError((error: TriptychError) =>
        error.code === 'STORE_TABLE_UNKNOWN' && this.absentTables.includes(table) ? of([]) : throwError(() => error),
      ),
    );
  }

  readHolders({ table, item, from: token, limit }: HolderRange, call: PartitionCall): Observable<Holders> {
    const columns = PLACE[this.withFields.has(table) ? 1 : 0];
    const query = `SELECT list, TOKEN(list) AS place, ${columns} FROM ${tableIn(this.keyspace, table)} WHERE item = ? AND TOKEN(list) >= ?`;
    return this.#read({ query, parameters: [item, token] }, call, limit).pipe(
      map(({ rows, hasMore }) => ({
        holders: rows.map(({ list, place }) => ({ row: String(list), token: BigInt(place as bigint) })),
        hasMore,
      })),
      catchError((error: TriptychError) => throwError(() => indexError(error, indexStatement(this.keyspace, table)))),
    );
  }

  count({ table, item }: CountRequest, call: PartitionCall): Observable<number> {
    const query = `SELECT COUNT(value) AS lists FROM ${tableIn(this.keyspace, table)} WHERE item = ?`;
    return this.#read({ query, parameters: [item] }, call, COUNTED_AT_ONCE).pipe(
      map(({ rows }) => Number(rows[0]?.['lists'] ?? 0)),
    );
  }

  /**
   * Emits the lists that have no items. A head's count can be wrong, so it only selects the lists to read. A read can fail, as when
   * its lists have too many tombstones together. Those lists then count as having items.
   */
  #emptyAmong(table: string, heads: readonly Row[], call: PartitionCall): Observable<ReadonlySet<unknown>> {
    if (heads.some(({ position }) => position === HAS_FIELDS)) this.withFields.add(table);
    const columns = PLACE[this.withFields.has(table) ? 1 : 0];
    const query = `SELECT list, ${columns} FROM ${tableIn(this.keyspace, table)} WHERE list IN ? AND item > ? PER PARTITION LIMIT 1`;
    const emptyOf = (lists: readonly unknown[]): Observable<unknown> =>
      this.#read(
        { query, parameters: [lists, HEAD] },
        { ...call, timeoutMs: Math.ceil(call.timeoutMs / 2) },
        lists.length + 1,
      ).pipe(
        concatMap(({ rows, hasMore }) => (hasMore ? [] : lists.filter((list) => !rows.some((row) => row['list'] === list)))),
        catchError(() => EMPTY),
      );
    return from(heads.flatMap(({ list, item_count: itemCount }) => (Number(itemCount ?? 0) > 0 ? [] : [list]))).pipe(
      bufferCount(CONFIRMED_AT_ONCE),
      mergeMap(emptyOf),
      toArray(),
      map((lists) => new Set(lists)),
    );
  }

  /** @param items null selects all rows of the list */
  #select(
    columns: Selection,
    key: RowKey,
    items: readonly string[] | null,
    call: PartitionCall,
    rowsMax: number,
  ): Observable<CqlRows> {
    const hasFields = this.withFields.has(key.table);
    const query = `SELECT ${columns[hasFields ? 1 : 0]} FROM ${this.#table(key)} WHERE list = ?${items ? ' AND item IN ?' : ''}`;
    return this.#read({ query, parameters: items ? [key.row, items] : [key.row] }, call, rowsMax).pipe(
      concatMap((read) => {
        if (hasFields || read.rows.find(({ item }) => item === HEAD)?.['position'] !== HAS_FIELDS) return of(read);
        this.withFields.add(key.table);
        return this.#select(columns, key, items, call, rowsMax);
      }),
    );
  }

  #read(statement: CqlStatement, { consistency, timeoutMs }: PartitionCall, rowsMax: number): Observable<CqlRows> {
    const options: CqlOptions = { consistency, timeoutMs, rowsMax };
    return this.#ask('read', () => this.session.execute(statement, options));
  }

  #ask(kind: 'read' | 'write', ask: () => ObservableInput<CqlRows>): Observable<CqlRows> {
    return defer(() => {
      this.#requests++;
      return from(ask());
    }).pipe(
      tap(({ isHedged }) => void (this.#hedges += Number(isHedged))),
      catchError((error: unknown) => throwError(() => translateError(error, kind))),
    );
  }

  get counts(): CallCounts {
    return { ...NO_CALLS, requests: this.#requests, attempts: this.#requests + this.#hedges, hedges: this.#hedges };
  }

  #table({ table }: RowKey): string {
    return tableIn(this.keyspace, table);
  }
}

function headStatement({ stamp, itemCount }: Mutation['head'], table: string, list: string, isUpdate: boolean): CqlStatement {
  const time = BigInt(stamp);
  return update(table, time, list, HEAD, {
    stamp: time,
    ...(itemCount !== null && { item_count: itemCount }),
    ...(isUpdate && { position: HAS_FIELDS }),
  });
}

function statementOf(change: Change, stamp: number, table: string, list: string, hasFields: boolean): CqlStatement {
  if (change.kind === 'merge') {
    const query = `UPDATE ${table} USING TIMESTAMP ? SET fields = fields + ? WHERE list = ? AND item = ?`;
    return { query, parameters: [BigInt(change.generation), entriesOf(change, stamp), list, change.item.item] };
  }
  const time = BigInt('stamp' in change ? (change.stamp ?? stamp) : stamp);
  if (change.kind === 'unplace') return update(table, time, list, change.item, { position: null });
  if (change.kind === 'place') return update(table, time, list, change.place.item, { position: change.place.position });
  if (change.kind === 'clear')
    return { query: `DELETE FROM ${table} USING TIMESTAMP ? WHERE list = ? AND item > ?`, parameters: [time, list, HEAD] };
  if (change.kind === 'remove')
    return { query: `DELETE FROM ${table} USING TIMESTAMP ? WHERE list = ? AND item = ?`, parameters: [time, list, change.item] };
  const { item, position, value, writtenAtMs } = change.item;
  const columns = { position, value: Buffer.from(value), written_at: new Date(writtenAtMs) };
  // Assigning a map deletes only the entries with a lower timestamp, so the updates of this value stay.
  return update(table, time, list, item, hasFields ? { ...columns, fields: {} } : columns);
}

function update(table: string, time: bigint, list: string, item: string, columns: object): CqlStatement {
  const assignments = Object.keys(columns).map((name) => `${name} = ?`);
  const query = `UPDATE ${table} USING TIMESTAMP ? SET ${assignments.join(', ')} WHERE list = ? AND item = ?`;
  return { query, parameters: [time, ...Object.values(columns), list, item] };
}

function headIn(rows: CqlRows['rows']): RowHead {
  const head = rows.find(({ item }) => item === HEAD);
  return { stamp: Number(head?.['stamp'] ?? 0), itemCount: Number(head?.['item_count'] ?? 0) };
}

const rowReadOf = (read: CqlRows): RowRead => ({
  ...answered(read),
  head: headIn(read.rows),
  items: read.rows.flatMap((row) => itemOf(row) ?? []),
});

function itemOf({ item, position, placed, value, written_at: writtenAt, written, dated, fields = null }: Row): StoredItem | null {
  const stamp = Number(written);
  // A narrower query, such as those of release 0.4.0, can repair a value without its date. The stamp is the best substitute.
  const writtenAtMs = dated === null || Number(dated) < stamp ? Math.floor(stamp / 1_000) : (writtenAt as Date).getTime();
  return storedItem(String(item), {
    value: written === null ? null : { value: value as Uint8Array, writtenAtMs, stamp },
    position: position as string | null,
    positionStamp: Number(placed),
    fields: fields as ItemColumns['fields'],
  });
}

function placeOf({ item, position: own, written, fallback = null }: Row): Place | null {
  const position = positionOf(own as string | null, written === null ? null : Number(written), fallback as string | null);
  return position === null ? null : { item: String(item), position };
}

/** Omits the coordinator if its address or rack is not a valid id, as with an IPv6 address. */
function answered({ coordinator, isHedged }: CqlRows): Coordinated {
  const isNamed = coordinator !== null && ID_PATTERN.test(coordinator.address) && ID_PATTERN.test(coordinator.rack);
  return {
    ...(isNamed && { coordinator: { node: nodeId(coordinator.address), zone: zoneId(coordinator.rack) } }),
    ...(isHedged && { isHedged }),
  };
}
