/** Serves the lists of a file from its groups on disk. */
import { setImmediate } from 'node:timers/promises';
import type { Item, ListRequest } from '@app/contracts';
import type { ListReply, TableScanReply, TableScanRequest } from '@app/list-store';
import { defer, type Observable, of } from 'rxjs';
import { counted } from '@app/terminal';
import type { FileSource } from './file-options.js';
import { filmsOf, groupOf, isInPart, itemsOf, type ListOptions, orderWithoutEffect, pageOf, versionOf } from './film-list.js';
import type { FilmRecord, ListTable } from './film-record.js';
import { decodeRecord, type GroupedScratch } from './grouped-scratch.js';
import { ErrorCollector } from './error-collector.js';
import { SourceError } from './source-error.js';

/** The cache holds one group per worker, assuming the default number of workers. */
const GROUPS_CACHED = 8;

export class SortedLists implements FileSource {
  readonly table: ListTable;
  lists = 0;
  films = 0;
  /** An LRU cache, with the most recently used group last. */
  readonly #groups = new Map<number, ReadonlyMap<string, readonly Item[]>>();

  constructor(
    private readonly name: string,
    private readonly scratch: GroupedScratch,
    public reading: readonly string[],
    private readonly options: ListOptions,
  ) {
    this.table = options.table;
  }

  /**
   * Validates and counts all lists. Call it once.
   * @throws SourceError that lists the first few errors, or the abort reason of the signal
   */
  async checked(signal?: AbortSignal): Promise<this> {
    const errors = new ErrorCollector();
    let [undated, unplaced] = [0, 0];
    for (let group = 0; group < this.scratch.groupCount; group++) {
      // Yield to the event loop so that signals are handled. A large file takes minutes.
      await setImmediate();
      signal?.throwIfAborted();
      for (const records of this.#recordsIn(group).values()) {
        errors.collect(() => {
          const list = this.#filmsOf(records);
          this.lists++;
          this.films += list.length;
          for (const { atMs } of list) if (atMs === null) undated++;
          if (list[0]!.order === null) unplaced++;
        });
      }
    }
    errors.raise();
    if (this.films === 0) throw new SourceError(`${this.name} has no films`);
    if (this.options.order !== undefined && unplaced === 0) throw orderWithoutEffect();
    const undatedAt = new Date(this.options.undatedMs).toISOString();
    if (undated > 0) this.reading = [...this.reading, `default date for ${counted(undated, 'film')}: ${undatedAt}`];
    return this;
  }

  list({ table, row, limit, after }: ListRequest): Observable<ListReply> {
    return defer(() => {
      const items = table === this.table ? this.#group(groupOf(row, this.scratch.groupCount)).get(row) : undefined;
      return of(pageOf(items ?? [], { limit, ...(after && { after }) }));
    });
  }

  /** A part (a range of users) can span several groups. Each page holds the part's lists from one group. */
  scan(request: TableScanRequest): Observable<TableScanReply> {
    return defer(() => {
      const { table, part, parts, after } = request;
      if (table !== this.table) return of({ rows: [], next: null });
      const { groupCount } = this.scratch;
      const group = after === undefined ? Math.floor((part * groupCount) / parts) : Number(after);
      const rows = [...this.#group(group)]
        .filter(([row]) => isInPart(row, request))
        .map(([row, items]) => ({ row, version: versionOf(items) }));
      return of({ rows, next: group + 1 < ((part + 1) * groupCount) / parts ? String(group + 1) : null });
    });
  }

  close(): void {
    this.#groups.clear();
    this.scratch.close();
  }

  #group(at: number): ReadonlyMap<string, readonly Item[]> {
    const lists =
      this.#groups.get(at) ??
      new Map([...this.#recordsIn(at)].map(([user, records]) => [user, itemsOf(this.#filmsOf(records), this.options)]));
    this.#groups.delete(at);
    this.#groups.set(at, lists);
    if (this.#groups.size > GROUPS_CACHED) this.#groups.delete(this.#groups.keys().next().value!);
    return lists;
  }

  #recordsIn(group: number): Map<string, FilmRecord[]> {
    const lists = new Map<string, FilmRecord[]>();
    for (const line of this.scratch.lines(group)) {
      const record = decodeRecord(line);
      const list = lists.get(record.user);
      if (list === undefined) lists.set(record.user, [record]);
      else list.push(record);
    }
    return lists;
  }

  #filmsOf(records: readonly FilmRecord[]): FilmRecord[] {
    return filmsOf(records, this.options, ({ line }) => `${this.name}, line ${line}`);
  }
}
