/** Implements Cells with CQL statements. Each list is a partition whose first row is the head. */
import { type CountRequest, ID_PATTERN, nodeId, type RowKey, zoneId, type TriptychError } from '@app/contracts';
import { catchError, defer, from, map, type Observable, type ObservableInput, tap, of, throwError } from 'rxjs';
import type {
  Coordinated,
  CellCall,
  Cells,
  Change,
  Mutation,
  RowCells,
  RowHead,
  RowPlaces,
  StoredItem,
  TableRow,
  TokenRange,
} from './cells.js';
import type { CqlOptions, CqlRows, CqlStatement } from './cql-session.js';
import { translateError } from './driver-errors.js';
import { HEAD, tableIn } from './schema.js';

type Row = CqlRows['rows'][number];

const ITEM = 'item, position, value, written_at, WRITETIME(value) AS written, stamp, item_count';
const PLACE = 'item, position, WRITETIME(value) AS written, stamp, item_count';
/** A page size that exceeds the maximum length of a list. */
const WHOLE_LIST = 100_000;
/** The page size for counting. The coordinator queries the replicas once per page. */
const COUNTED_AT_ONCE = 5_000;

/** A CqlSession, or a test double that responds synchronously. */
export interface CqlCalls {
  execute(statement: CqlStatement, options: CqlOptions): ObservableInput<CqlRows>;
  batch(statements: readonly CqlStatement[], options: CqlOptions): ObservableInput<CqlRows>;
}

/** Counters since start-up, in the same shape as those of the built-in engine. */
export interface CellCounts {
  readonly requests: number;
  readonly attempts: number;
  /** Always 0, because the driver does not report failovers. */
  readonly failovers: number;
  /** Requests that were also sent to a second coordinator because the first was slow. */
  readonly hedges: number;
  readonly overtaken: number;
  readonly begunAnew: number;
}

export const NO_CALLS: CellCounts = { requests: 0, attempts: 0, failovers: 0, hedges: 0, overtaken: 0, begunAnew: 0 };

export class CqlCells implements Cells {
  #requests = 0;
  #hedges = 0;

  /** @param absentTables the tables that the keyspace lacked when this process connected */
  constructor(
    private readonly session: CqlCalls,
    private readonly keyspace: string,
    private readonly absentTables: readonly string[] = [],
  ) {}

  readItems(key: RowKey, items: readonly string[], call: CellCall): Observable<RowCells> {
    const query = `SELECT ${ITEM} FROM ${this.#table(key)} WHERE list = ? AND item IN ?`;
    return this.#read({ query, parameters: [key.row, [HEAD, ...items]] }, call, 1 + items.length).pipe(map(cellsOf));
  }

  readRow(key: RowKey, limit: number, call: CellCall): Observable<RowCells & { readonly isWhole: boolean }> {
    const query = `SELECT ${ITEM} FROM ${this.#table(key)} WHERE list = ?`;
    return this.#read({ query, parameters: [key.row] }, call, 1 + limit).pipe(
      map((read) => ({ ...cellsOf(read), isWhole: !read.hasMore })),
    );
  }

  readPlaces(key: RowKey, call: CellCall): Observable<RowPlaces> {
    const query = `SELECT ${PLACE} FROM ${this.#table(key)} WHERE list = ?`;
    return this.#read({ query, parameters: [key.row] }, call, WHOLE_LIST).pipe(
      map((read) => ({
        ...answered(read),
        head: headIn(read.rows),
        places: read.rows.filter(isItem).map(({ item, position }) => ({ item: String(item), position: String(position) })),
      })),
    );
  }

  write(key: RowKey, { stamp, head, changes }: Mutation, { consistency, timeoutMs }: CellCall): Observable<Coordinated> {
    const table = this.#table(key);
    const statements = [
      headStatement(head, table, key.row),
      ...changes.map((change) => statementOf(change, BigInt(stamp), table, key.row)),
    ];
    return this.#ask('write', () => this.session.batch(statements, { consistency, timeoutMs })).pipe(map(answered));
  }

  readTable({ table, after, to, limit }: TokenRange, call: CellCall): Observable<readonly TableRow[]> {
    // The head is the first row of each partition.
    const query = `SELECT list, TOKEN(list) AS place, stamp FROM ${tableIn(this.keyspace, table)} WHERE TOKEN(list) > ? AND TOKEN(list) <= ? PER PARTITION LIMIT 1`;
    return this.#read({ query, parameters: [after, to] }, call, limit).pipe(
      map(({ rows }) =>
        rows.map(({ list, place, stamp }) => ({ row: String(list), token: BigInt(place as bigint), stamp: Number(stamp ?? 0) })),
      ),
      // A table that was never created has no rows to copy or compare. A failure on any other table must not be
      // mistaken for an empty result.
      catchError((error: TriptychError) =>
        error.code === 'STORE_TABLE_UNKNOWN' && this.absentTables.includes(table) ? of([]) : throwError(() => error),
      ),
    );
  }

  count({ table, item }: CountRequest, call: CellCall): Observable<number> {
    const query = `SELECT COUNT(value) AS lists FROM ${tableIn(this.keyspace, table)} WHERE item = ?`;
    return this.#read({ query, parameters: [item] }, call, COUNTED_AT_ONCE).pipe(
      map(({ rows }) => Number(rows[0]?.['lists'] ?? 0)),
    );
  }

  #read(statement: CqlStatement, { consistency, timeoutMs }: CellCall, rowsMax: number): Observable<CqlRows> {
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

  get counts(): CellCounts {
    return { ...NO_CALLS, requests: this.#requests, attempts: this.#requests + this.#hedges, hedges: this.#hedges };
  }

  #table({ table }: RowKey): string {
    return tableIn(this.keyspace, table);
  }
}

function headStatement({ stamp, itemCount }: Mutation['head'], table: string, list: string): CqlStatement {
  const time = BigInt(stamp);
  return update(table, time, list, HEAD, { stamp: time, ...(itemCount !== null && { item_count: itemCount }) });
}

function statementOf(change: Change, time: bigint, table: string, list: string): CqlStatement {
  if (change.kind === 'place') return update(table, time, list, change.place.item, { position: change.place.position });
  if (change.kind === 'clear')
    return { query: `DELETE FROM ${table} USING TIMESTAMP ? WHERE list = ? AND item > ?`, parameters: [time, list, HEAD] };
  if (change.kind === 'remove')
    return { query: `DELETE FROM ${table} USING TIMESTAMP ? WHERE list = ? AND item = ?`, parameters: [time, list, change.item] };
  const { item, position, value, writtenAtMs } = change.item;
  return update(table, time, list, item, { position, value: Buffer.from(value), written_at: new Date(writtenAtMs) });
}

function update(table: string, time: bigint, list: string, item: string, columns: object): CqlStatement {
  const assignments = Object.keys(columns).map((name) => `${name} = ?`);
  const query = `UPDATE ${table} USING TIMESTAMP ? SET ${assignments.join(', ')} WHERE list = ? AND item = ?`;
  return { query, parameters: [time, ...Object.values(columns), list, item] };
}

/** A move that races with a removal can leave a position without a value. Such a row is not an item. */
const isItem = ({ item, written, position }: Row): boolean => item !== HEAD && written !== null && position !== null;

function headIn(rows: CqlRows['rows']): RowHead {
  const head = rows.find(({ item }) => item === HEAD);
  return { stamp: Number(head?.['stamp'] ?? 0), itemCount: Number(head?.['item_count'] ?? 0) };
}

const cellsOf = (read: CqlRows): RowCells => ({
  ...answered(read),
  head: headIn(read.rows),
  items: read.rows.filter(isItem).map(itemOf),
});

function itemOf({ item, position, value, written_at: writtenAt, written }: Row): StoredItem {
  return {
    item: String(item),
    position: String(position),
    value: value as Uint8Array,
    writtenAtMs: (writtenAt as Date).getTime(),
    stamp: Number(written),
  };
}

/** Omits the coordinator if its address or rack is not a valid id, as with an IPv6 address. */
function answered({ coordinator, isHedged }: CqlRows): Coordinated {
  const isNamed = coordinator !== null && ID_PATTERN.test(coordinator.address) && ID_PATTERN.test(coordinator.rack);
  return {
    ...(isNamed && { coordinator: { node: nodeId(coordinator.address), zone: zoneId(coordinator.rack) } }),
    ...(isHedged && { isHedged }),
  };
}
