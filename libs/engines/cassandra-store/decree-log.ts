/**
 * The record that orders the conditional writes of an item (conditional-write.ts), and its implementation with Cassandra's
 * lightweight transactions. It has a table of its own, because such a transaction cannot set the stamps that the lists rely on.
 */
import { hash } from 'node:crypto';
import { CASSANDRA_REMOVALS_KEPT_MS, CASSANDRA_RETRY_SHARE, LONGEST_WRITE_MS } from '@app/contracts';
import { catchError, concatMap, defer, from, map, type Observable, of, throwError } from 'rxjs';
import type { CqlCalls } from './cql-partitions.js';
import type { CqlRows } from './cql-session.js';
import { translateError } from './driver-errors.js';
import { tableIn, DECREES_TABLE } from './schema.js';

export interface Decrees {
  /** The ids of the latest writes, oldest first. Empty if there were none, or if they have expired. */
  readonly history: readonly string[];
  /** The mutation of the last of them, until it is known to be applied, and at most for MUTATION_KEPT_MS. */
  readonly mutation: string | null;
  /** The stamp of a mutation that is not known to be applied. It outlasts the mutation. */
  readonly stamp: number | null;
}

/** Outlasts the write's own deadline, with a margin for the clocks of Cassandra's nodes. A later replay could undo newer writes. */
export const MUTATION_KEPT_MS = LONGEST_WRITE_MS + 5_000;

/** Methods fail like those of `Partitions`, and with STORE_TABLE_UNKNOWN if the keyspace predates conditional writes. */
export interface DecreeLog {
  /** Each datacenter has its own decrees. */
  readonly datacenter: string;
  /** @param datacenter whose decrees to read, as far as they have arrived here. Default: this one. */
  read(name: string, timeoutMs: number, datacenter?: string): Observable<Decrees>;
  /** Stores `next` if the history is still `before`. Emits the history afterwards. */
  replace(name: string, before: Decrees['history'], next: Decrees, timeoutMs: number): Observable<Decrees['history']>;
  /** Deletes the mutation and its stamp if `id` is still the last write. */
  forget(name: string, id: string, timeoutMs: number): Observable<unknown>;
}

/** As long as a write may be retried. */
const KEPT_SECONDS = Math.floor((CASSANDRA_RETRY_SHARE * CASSANDRA_REMOVALS_KEPT_MS) / 1_000);

export class CqlDecreeLog implements DecreeLog {
  readonly #table: string;

  constructor(
    private readonly session: () => Pick<CqlCalls, 'execute'>,
    keyspace: string,
    readonly datacenter: string,
  ) {
    this.#table = tableIn(keyspace, DECREES_TABLE);
  }

  read(name: string, timeoutMs: number, datacenter?: string): Observable<Decrees> {
    return this.#select(name, timeoutMs, datacenter).pipe(
      map((row) => ({
        history: historyIn(row),
        mutation: (row?.['mutation'] as string | null) ?? null,
        stamp: Number(row?.['stamp']) || null,
      })),
    );
  }

  replace(name: string, before: Decrees['history'], next: Decrees, timeoutMs: number): Observable<Decrees['history']> {
    const query = `BEGIN BATCH
      UPDATE ${this.#table} USING TTL ${KEPT_SECONDS} SET history = ?, stamp = ? WHERE name = ? IF history = ?;
      UPDATE ${this.#table} USING TTL ${MUTATION_KEPT_MS / 1_000} SET mutation = ? WHERE name = ?;
      APPLY BATCH`;
    const key = this.#keyOf(name);
    const parameters = [
      next.history.join(' '),
      next.stamp?.toString() ?? null,
      key,
      before.join(' ') || null,
      next.mutation,
      key,
    ];
    return this.#ask('write', query, parameters, timeoutMs, true).pipe(
      map((row) => (row?.['[applied]'] === true ? next.history : historyIn(row))),
    );
  }

  /** A deletion at the cell's own timestamp spares the mutation of a later decree, and needs no transaction. */
  forget(name: string, id: string, timeoutMs: number): Observable<unknown> {
    const query = `DELETE mutation, stamp FROM ${this.#table} USING TIMESTAMP ? WHERE name = ?`;
    return this.#select(name, timeoutMs).pipe(
      concatMap((row) =>
        historyIn(row).at(-1) === id && row!['written'] !== null
          ? this.#ask('write', query, [row!['written'], this.#keyOf(name)], timeoutMs)
          : of(null),
      ),
    );
  }

  #select(name: string, timeoutMs: number, datacenter?: string): Observable<Row> {
    const query = `SELECT history, mutation, stamp, WRITETIME(stamp) AS written FROM ${this.#table} WHERE name = ?`;
    return this.#ask('read', query, [this.#keyOf(name, datacenter)], timeoutMs);
  }

  #ask(kind: 'read' | 'write', query: string, parameters: unknown[], timeoutMs: number, isConditional = false): Observable<Row> {
    const options = { consistency: 'LOCAL_QUORUM', timeoutMs, isConditional } as const;
    return defer(() => {
      const session = this.session();
      return defer(() => from(session.execute({ query, parameters }, options))).pipe(
        catchError((error: unknown) => throwError(() => translateError(error, kind))),
      );
    }).pipe(map(({ rows }) => rows[0]));
  }

  /** A hash, so that the record names no user after an erasure. */
  #keyOf(name: string, datacenter = this.datacenter): string {
    return hash('sha256', `${datacenter}\0${name}`, 'base64url');
  }
}

type Row = CqlRows['rows'][number] | undefined;

const historyIn = (row: Row): string[] => (row?.['history'] as string | null | undefined)?.split(' ') ?? [];
