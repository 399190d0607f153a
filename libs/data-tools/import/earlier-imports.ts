/**
 * Records the finished imports of each list. A removal leaves no trace in a row, so only this record can show that an item which a
 * list lacks has been there before. Each list has one row in the system table, with an item for each source.
 */
import { hash } from 'node:crypto';
import { type CallContext, type RowKey, SYSTEM_TABLE } from '@app/contracts';
import { type ListStore, readList } from '@app/list-store';
import { storedValue } from '@app/privacy';
import { storedJson } from '@app/services';
import { concatMap, from, map, type Observable, toArray } from 'rxjs';

export interface EarlierImports {
  /** An item with a later date, in ms since 1970, was in none of their sources. */
  readonly untilMs: number;
  /** Whether one of them had the source of this import. */
  readonly hasSameSource: boolean;
  /** Whether one of them had another source. */
  readonly hasOtherSource?: boolean;
}

/** The records of older sources are dropped. */
const SOURCES_MAX = 400;

const digestOf = (text: string): string => hash('sha256', text).slice(0, 32);

export class ImportRecords {
  readonly #key: RowKey;
  readonly #item: string;

  /** @param list and `source` are any texts that identify them */
  constructor(
    private readonly store: Pick<ListStore, 'list' | 'write'>,
    list: string,
    source: string,
    private readonly context: () => CallContext,
  ) {
    this.#key = { table: SYSTEM_TABLE, row: `imports.${digestOf(list)}` };
    this.#item = digestOf(source);
  }

  /** Emits null if no import of the list has finished. Fails with the errors of the store. */
  earlier(): Observable<EarlierImports | null> {
    return readList(this.store, this.#key, this.context).pipe(
      map((records) =>
        records.length === 0
          ? null
          : {
              untilMs: Math.max(...records.map(({ value }) => storedValue(value) as number)),
              hasSameSource: records.some(({ item }) => item === this.#item),
              hasOtherSource: records.some(({ item }) => item !== this.#item),
            },
      ),
    );
  }

  /** Records that the source's items up to this date have been imported. Fails with the errors of the store. */
  record(untilMs: number): Observable<unknown> {
    const request = { ...this.#key, level: 'QUORUM' } as const;
    const add = { item: this.#item, operation: { kind: 'add', value: storedJson(String(untilMs)) } } as const;
    return readList(this.store, this.#key, this.context).pipe(
      map((records) => records.filter(({ item }) => item !== this.#item).slice(0, -SOURCES_MAX)),
      concatMap((dropped) => from([add, ...dropped.map(({ item }) => ({ item, operation: { kind: 'remove' } as const }))])),
      concatMap((write) => this.store.write({ ...request, ...write }, this.context())),
      toArray(),
    );
  }
}
