/**
 * Reads a source that devices are still using: Redis, or an existing Cassandra table. Its lists have no versions, so each round
 * enumerates all users and reads their lists to detect changes. When a user removes the last film, the source deletes the list. A
 * user who has disappeared is therefore reported with an empty list, so that the film is removed from the target too.
 *
 * A server that has lost its data looks as if every user had removed every film. A round therefore fails if more than half of the
 * lists are gone. Data can also be lost during a round, so whenever a list is missing, a sample of lists is checked. The missing
 * list counts as empty only if at least half of the sample still exists.
 */
import type { Item, ListRequest } from '@app/contracts';
import {
  chunksOf,
  type ListReply,
  type ListStore,
  type TableScan,
  type TableScanReply,
  type TableScanRequest,
} from '@app/list-store';
import { ListsGone } from '@app/migration-control';
import { encodeId } from '@app/nest/access/user-ids';
import { defer, from, map, type Observable, of } from 'rxjs';
import type { LiveOptions } from './file-options.js';
import { listOf, groupOf, itemsOf, type ListOptions, pageOf, versionOf } from './item-list.js';
import type { ItemRecord, ListTable } from './item-record.js';
import { quoted, SourceError } from './source-error.js';

export interface LiveLists {
  readonly table: ListTable;
  /** Names the source in messages, after the word "in". */
  readonly place: string;
  /** Lines that tell the user how the source is interpreted. */
  readonly reading: readonly string[];
  /** Yields pages of the users who have a list. A user may appear more than once. */
  users(): AsyncIterable<readonly string[]>;
  /**
   * Returns each user's list, which is empty if it does not exist.
   * @throws SourceError if a list is invalid
   */
  read(users: readonly string[]): Promise<readonly (readonly Item[])[]>;
  /** Returns an error if an option has not matched any data read so far, or null once every option has matched. */
  unusedOption?(): SourceError | null;
  /** Returns whether the user has a list, even an invalid one. */
  has(user: string): Promise<boolean>;
  close(): void;
}

export interface LiveSource extends Pick<ListStore, 'list'>, TableScan {
  /** The number of lists that have been seen so far. */
  readonly lists: number;
  readonly reading: readonly string[];
  close(): void;
}

/** Builds one list. `noun` is the source's word for a record. @throws SourceError */
export function liveItemsOf(records: readonly ItemRecord[], given: LiveOptions, noun: string): Item[] {
  const undated = records.find(({ atMs }) => atMs === null);
  const help = 'set a date for such films, for example --undated 2024-12-31';
  if (undated && given.undatedMs === undefined) throw new SourceError(`the film ${quoted(undated.item)} has no date: ${help}`);
  const { table = 'favorites', undatedMs = 0 } = given;
  const options: ListOptions = { ...given, table, undatedMs, place: ({ line }) => `${noun} ${line}` };
  return itemsOf(listOf(records, options), options);
}

const PAGE_LISTS = 200;
/** The number of lists that are sampled to detect data loss. */
const SAMPLE = 20;

/**
 * Reads the first lists, so that an error common to all lists is reported before anything is copied. Continues reading until
 * every option has matched some data.
 * @throws SourceError
 */
export async function liveSource(
  lists: LiveLists,
  { encodeIds = false }: Pick<LiveOptions, 'encodeIds'> = {},
): Promise<LiveSource> {
  let unused: SourceError | null = null;
  for await (const users of lists.users()) {
    for (const page of chunksOf(users, PAGE_LISTS)) {
      await lists.read(page);
      unused = lists.unusedOption?.() ?? null;
      if (unused === null) return new ReadInRounds(lists, new Set(users).size, encodeIds);
    }
  }
  throw unused ?? new SourceError(`there are no lists in ${lists.place}`);
}

interface Round {
  readonly parts: number;
  readonly started: Set<number>;
  /** The rows of all users seen so far, grouped by part and sorted. */
  readonly users: Promise<readonly (readonly string[])[]>;
}

class ReadInRounds implements LiveSource {
  /** All users seen so far, by the name of their row. */
  readonly #seen = new Map<string, string>();
  /** The highest number of lists that have existed at the same time. */
  #peak: number;
  /** A sample of the users who had a list when the round began. */
  #sample: readonly string[] = [];
  #round: Round | null = null;

  constructor(
    private readonly source: LiveLists,
    atFirst: number,
    private readonly encodesIds: boolean,
  ) {
    this.#peak = atFirst;
  }

  get lists(): number {
    return this.#seen.size;
  }

  get reading(): readonly string[] {
    return this.source.reading;
  }

  list({ table, row, limit, after }: ListRequest): Observable<ListReply> {
    const items$ = table === this.source.table ? defer(() => from(this.#read([row]))) : of([[]]);
    return items$.pipe(map(([items]) => pageOf(items!, { limit, ...(after && { after }) })));
  }

  scan({ table, part, parts, after }: TableScanRequest): Observable<TableScanReply> {
    return table === this.source.table ? defer(() => from(this.#page(part, parts, after))) : of({ rows: [], next: null });
  }

  close(): void {
    this.source.close();
  }

  async #page(part: number, parts: number, after = ''): Promise<TableScanReply> {
    const users = (await this.#usersBy(part, parts, after === ''))[part]!;
    const start = firstAfter(users, after);
    const page = users.slice(start, start + PAGE_LISTS);
    const lists = await this.#read(page);
    return {
      rows: page.map((row, at) => ({ row, version: versionOf(lists[at]!) })),
      next: start + PAGE_LISTS < users.length ? page.at(-1)! : null,
    };
  }

  /** Enumerates the users once per round, for all parts. If that fails, the whole round fails. */
  #usersBy(part: number, parts: number, isStart: boolean): Round['users'] {
    if (this.#round?.parts !== parts || (isStart && this.#round.started.has(part)))
      this.#round = { parts, started: new Set(), users: this.#findUsers(parts) };
    this.#round.started.add(part);
    return this.#round.users;
  }

  async #findUsers(parts: number): Promise<string[][]> {
    const found = new Set<string>();
    for await (const users of this.source.users()) for (const user of users) found.add(user);
    if (2 * found.size < this.#peak) throw new ListsGone(found.size, this.#peak, this.source.place);
    this.#peak = Math.max(this.#peak, found.size);
    this.#sample = [...found].slice(0, SAMPLE);
    for (const user of found) this.#seen.set(this.encodesIds ? encodeId(user) : user, user);
    const byPart = Array.from({ length: parts }, (): string[] => []);
    for (const row of this.#seen.keys()) byPart[groupOf(row, parts)]!.push(row);
    for (const users of byPart) users.sort();
    return byPart;
  }

  async #read(rows: readonly string[]): Promise<readonly (readonly Item[])[]> {
    const lists = await this.source.read(rows.map((row) => this.#seen.get(row) ?? row));
    if (lists.some((items) => items.length === 0) && !(await this.#sampleSurvives()))
      throw new SourceError(`the lists in ${this.source.place} disappeared while they were being read`);
    return lists;
  }

  async #sampleSurvives(): Promise<boolean> {
    const present = await Promise.all(this.#sample.map((user) => this.source.has(user)));
    return 2 * present.filter(Boolean).length >= present.length;
  }
}

/** Returns the index of the first user greater than `after` in the sorted array, or the array length if there is none. */
function firstAfter(users: readonly string[], after: string): number {
  let [low, high] = [0, users.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (users[middle]! > after) high = middle;
    else low = middle + 1;
  }
  return low;
}
