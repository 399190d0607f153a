/**
 * Decides which items of a backup belong to erased users. The backup's own records show whether it predates an erasure:
 *
 *     the backup lacks the erasure        it is older, so all of the user's items are left out
 *     the erasure is open in the backup   the items that a sweep would remove are left out
 *     the erasure is closed there         the user's items are newer than the erasure, whatever their dates, and are kept
 */
import {
  BUILT_IN_LIST_TABLES,
  CLOCK_SKEW_MAX_MS,
  DECLARED_LIST_TABLES,
  type Item,
  listRowPrefix,
  type NewItem,
  type RowKey,
  sharedRowName,
  SYSTEM_TABLE,
} from '@app/contracts';
import {
  type Erasure,
  isErasureRow,
  nextRowOf,
  OPEN_ROWS,
  type OpenErasure,
  openErasureIn,
  recordIn,
  recordNameOf,
  recordValue,
  ROW_LIMIT,
} from './erasure-rows.js';
import { LatestErasures } from './latest-erasures.js';
import { coveringSubjects, isRowOfSubject, partsOfSubject, subjectOfRow } from './subjects.js';

export interface BackupRows {
  rowsOf(table: string, prefix: string): Iterable<RowKey>;
  items(key: RowKey): readonly Item[];
}

/** A change to one row of a backup's working copy; see edit-rows.ts in libs/store. */
interface RowEdit {
  readonly key: RowKey;
  /** Removes the versions that are dated before this time, in ms since 1970. */
  readonly removeBeforeMs?: number;
  /** Removes the versions recorded in these `seen` values. */
  readonly removeWithin?: readonly Uint8Array[];
  readonly put?: readonly Required<NewItem>[];
}

/** An update of fields advances `writtenAtMs`, but does not make the rest of the item newer than an erasure. */
type AddedItem = Item & { readonly addedAtMs: number };

/** A stopped node may hold an overflow row but not the full row before it, so the rows are found by name. */
const recordsIn = (rows: BackupRows): Iterable<Erasure> =>
  [...rows.rowsOf(SYSTEM_TABLE, 'erasures.')]
    .values()
    .filter(isErasureRow)
    .flatMap((key) => rows.items(key).map(recordIn));
const openIn = (rows: Pick<BackupRows, 'items'>): OpenErasure[] => OPEN_ROWS.flatMap((key) => rows.items(key).map(openErasureIn));

/** Adds the erasures that a backup has, open or closed, to `found`, and returns it. */
export function erasuresIn(rows: BackupRows, found = new LatestErasures()): LatestErasures {
  for (const source of [recordsIn(rows), openIn(rows)]) for (const erasure of source) found.add(erasure);
  return found;
}

export class ErasedInBackup {
  /** The time of each user's latest erasure, according to the backup and to all other sources. */
  readonly latest: Pick<LatestErasures, 'get'> = { get: (user) => this.#unrecorded.get(user) ?? this.#recorded.get(user) };
  /** The users who had items that were left out. */
  readonly leftOut = new Set<string>();
  readonly #recorded: LatestErasures;
  /** The erasures from all sources that are later than the backup's records. */
  readonly #unrecorded: LatestErasures;
  readonly #open: ReadonlyMap<string, readonly OpenErasure[]>;
  readonly #following: LatestErasures;

  /**
   * @param atMs the time of the backup's state
   * @param known the erasures from other sources
   * @param following the erasures in later states of the cluster that was backed up
   */
  constructor(
    private readonly rows: BackupRows,
    private readonly atMs: number,
    known: Iterable<Erasure>,
    following: Iterable<Erasure> = [],
  ) {
    const open = openIn(rows);
    this.#recorded = new LatestErasures(recordsIn(rows));
    this.#open = Map.groupBy(open, ({ user }) => user);
    const unrecorded = (erasures: Iterable<Erasure>): Iterable<Erasure> =>
      Iterator.from(erasures).filter((one) => this.#recorded.lacks(one));
    this.#following = new LatestErasures(unrecorded(following));
    this.#unrecorded = new LatestErasures(unrecorded(known), this.#following, unrecorded(open));
  }

  /** Whether no source knows of any erasure. */
  get isEmpty(): boolean {
    return this.#recorded.size + this.#unrecorded.size === 0;
  }

  /** Returns the date before which the user's items in the backup are erased: 0 for none, and Infinity for all of them. */
  cutoffOf(user: string): number {
    const [erasedAtMs = 0, open = []] = [this.latest.get(user), this.#open.get(user)];
    const knownMs = Math.max(this.#recorded.get(user) ?? 0, ...open.map((one) => one.erasedAtMs));
    if (erasedAtMs <= knownMs) return Math.max(0, ...open.map((one) => (one.bases === undefined ? one.erasedAtMs : 0)));
    if ((this.#following.get(user) ?? 0) > knownMs) return Infinity;
    // Only a saved file or another cluster has the record. A later backup that lacks it comes from a cluster that had lost it, and
    // may have new data of the user.
    return this.atMs > erasedAtMs + CLOCK_SKEW_MAX_MS ? erasedAtMs : Infinity;
  }

  /** Returns whether an item has the id of a user whose erasure was not complete at the time of the backup. */
  namesErasedUser({ item, writtenAtMs }: Item): boolean {
    return writtenAtMs < this.cutoffOf(item) || (this.#open.has(item) && writtenAtMs <= this.latest.get(item)!);
  }

  /**
   * Filters erased items out of `written`: the items added after this state of the backup and removed before a later state.
   * @param later the erasures in that later state
   */
  without(key: RowKey, written: readonly AddedItem[], later: ErasedInBackup): AddedItem[] {
    return coveringSubjects(subjectOfRow(key) ?? '').reduce((kept, user) => this.#without(user, kept, later), [...written]);
  }

  #without(user: string, written: readonly AddedItem[], later: ErasedInBackup): AddedItem[] {
    if (this.cutoffOf(user) === 0 && !this.#open.has(user)) return [...written];
    const kept = later.cutoffOf(user) === Infinity ? [] : written.filter(({ addedAtMs }) => addedAtMs > this.latest.get(user)!);
    if (kept.length < written.length) this.leftOut.add(user);
    return kept;
  }

  /** Yields the edits that remove the erased items, and then those that add the records which the backup lacks. */
  *edits(): Generator<RowEdit> {
    for (const { user } of this.#unrecorded) yield* this.#erase(user);
    for (const user of this.#open.keys()) if (this.#unrecorded.get(user) === undefined) yield* this.#erase(user);
    for (const [key, erasures] of this.#unrecorded.byRow()) yield* this.#record(key, erasures);
  }

  *#erase(user: string): Generator<RowEdit> {
    const removeBeforeMs = this.cutoffOf(user);
    const bases = (this.#open.get(user) ?? []).flatMap((open) => open.bases ?? []);
    for (const key of removeBeforeMs === 0 && bases.length === 0 ? [] : backupRowsOfUser(this.rows, user)) {
      const removeWithin = bases.flatMap(({ table, row, within }) => (table === key.table && row === key.row ? within : []));
      const count = this.rows.items(key).length;
      yield { key, removeBeforeMs, removeWithin };
      // The edit has been applied by now.
      if (this.rows.items(key).length < count) this.leftOut.add(user);
    }
  }

  /** Puts the records into a row, and those that do not fit into its overflow rows. */
  *#record(key: RowKey, erasures: Iterable<Erasure>): Generator<RowEdit> {
    const names = new Set(this.rows.items(key).map(({ item }) => item));
    let room = ROW_LIMIT.items - names.size;
    const { fitting = [], others = [] } = Object.groupBy(erasures, ({ user }) =>
      names.has(recordNameOf(user)) || room-- > 0 ? 'fitting' : 'others',
    );
    yield {
      key,
      put: fitting.map((one) => ({ item: recordNameOf(one.user), value: recordValue(one), writtenAtMs: one.erasedAtMs })),
    };
    for (const [row, some] of Map.groupBy(others, ({ user }) => nextRowOf(key, user).row))
      yield* this.#record({ ...key, row }, some);
  }
}

/** Returns the keys of a subject's built-in lists, and of the declared lists that the backup has for it. */
export function backupRowsOfUser(rows: Pick<BackupRows, 'rowsOf'>, subject: string): RowKey[] {
  const { id, isGroup } = partsOfSubject(subject);
  const prefix = isGroup ? sharedRowName(id, '') : listRowPrefix(id);
  return [
    ...BUILT_IN_LIST_TABLES.map((table) => ({ table, row: id })),
    ...Object.values(DECLARED_LIST_TABLES).flatMap((table) => [...rows.rowsOf(table, prefix)]),
  ].filter((key) => isRowOfSubject(key, subject));
}
