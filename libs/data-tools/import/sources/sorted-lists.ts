/** Serves the lists of a file from its groups on disk. */
import { setImmediate } from 'node:timers/promises';
import { declaredRow } from '@app/privacy';
import { counted } from '@app/terminal';
import type { FileList, FileSource } from './file-options.js';
import { filmsOf, inOrder, itemsOf, type ListOptions, orderWithoutEffect } from './film-list.js';
import { type FilmRecord, nounOf } from './film-record.js';
import type { GroupedScratch } from './grouped-scratch.js';
import { ErrorCollector } from './error-collector.js';
import { SourceError } from './source-error.js';

export class SortedLists implements FileSource {
  readonly table: string;
  lists = 0;
  films = 0;
  /** The groups in which a list has several records for one film. Other groups are not checked for duplicates again. */
  readonly #withRepeats = new Set<number>();

  constructor(
    private readonly name: string,
    private readonly scratch: GroupedScratch,
    public reading: readonly string[],
    private readonly options: ListOptions,
  ) {
    this.table = options.declared?.list.table ?? options.table;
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
          if (list.length < records.length) this.#withRepeats.add(group);
          this.lists++;
          this.films += list.length;
          for (const { atMs } of list) if (atMs === null) undated++;
          if (list[0]!.order === null) unplaced++;
        });
      }
    }
    errors.raise();
    const { declared } = this.options;
    if (this.films === 0)
      throw new SourceError(
        declared ? [`${this.name} has no items to import`, ...this.reading].join('; ') : `${this.name} has no films`,
      );
    if (this.options.order !== undefined && unplaced === 0) throw orderWithoutEffect();
    const undatedAt = new Date(this.options.undatedMs).toISOString();
    if (undated > 0) this.reading = [...this.reading, `default date for ${counted(undated, nounOf(this.options))}: ${undatedAt}`];
    return this;
  }

  get groupCount(): number {
    return this.scratch.groupCount;
  }

  listsIn(group: number): FileList[] {
    const filmsIn = (records: FilmRecord[]): FilmRecord[] =>
      this.#withRepeats.has(group) ? this.#filmsOf(records) : inOrder(records, this.options, this.#place);
    const lists = [...this.#recordsIn(group)].sort(([a], [b]) => (a < b ? -1 : 1));
    const { declared } = this.options;
    return lists.map(([owner, records]) => ({
      row: declared ? declaredRow(declared.list, owner).row : owner,
      items: () => itemsOf(filmsIn(records), this.options),
    }));
  }

  close(): void {
    this.scratch.close();
  }

  #recordsIn(group: number): Map<string, FilmRecord[]> {
    const lists = new Map<string, FilmRecord[]>();
    let list: FilmRecord[] = [];
    this.scratch.forEach(group, (record) => {
      // In most files, each user's records are consecutive.
      if (list[0]?.user !== record.user) {
        list = lists.get(record.user) ?? [];
        lists.set(record.user, list);
      }
      list.push(record);
    });
    return lists;
  }

  #filmsOf(records: readonly FilmRecord[]): FilmRecord[] {
    return filmsOf(records, this.options, this.#place);
  }

  readonly #place = ({ line }: FilmRecord): string => `${this.name}, line ${line}`;
}
