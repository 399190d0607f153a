/**
 * The entries of a list, in order and by id. A change touches only its own entry, and moves references for the others. Indexes would all
 * change with an insertion, so each entry has a rank instead, by which a binary search finds it.
 */
import { type FollowedList, idOf, isSameList, type Listed, type Update } from '../core/followed-list.js';
import { neighbourOf } from './change.js';
import { type ListState, type Placed, VERSION_MARK } from './conflict-rule.js';
import { entryOf, type ShownChange } from './overlay.js';

/** Returns `known` itself if the change makes no difference to it. */
function entryAfter(known: Placed | null, change: ShownChange, device?: string): Placed {
  const { type, fields, entry } = change;
  const written = entry || entryOf(change, device);
  if (!known) return written;
  // A response can be older than the list, which may have merged it with other updates.
  if (entry && (fields || type === 'add')) return known.writtenAt! < entry.writtenAt! ? entry : known;
  if (fields) return known.value ? { ...known, value: { ...known.value, ...fields } } : known;
  return type !== 'set' || isSameList([known], [written]) || (entry && known.writtenAt! > entry.writtenAt!) ? known : written;
}

const creates = ({ type, upsert }: ShownChange): boolean => type === 'add' || type === 'set' || !!upsert;

/** Returns the first index below `length` that `isBefore` rejects, or `length`. */
function search(length: number, isBefore: (at: number) => boolean): number {
  let [low, high] = [0, length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}

export class EntryList implements ListState {
  /** The stream's list, if this is a mirror of it. */
  source: FollowedList | undefined;
  readonly items: Placed[];
  /** An ascending number for each of `items`. */
  private ranks!: number[];
  private rankById!: Map<string, number>;

  /** @param same a list that has the same items, whose ranks are copied */
  constructor(
    items: readonly Placed[] = [],
    public version: string | null = null,
    same?: EntryList,
  ) {
    this.items = items.slice();
    if (same) [this.ranks, this.rankById] = [same.ranks.slice(), new Map(same.rankById)];
    else this.rank();
  }

  /** Returns the mirror of a stream's list after a step. That is `before`, changed in place, if it mirrored the previous step. */
  static afterStep(before: EntryList | null, source: FollowedList, step: Update): EntryList {
    const placedOf = (id: string): Placed => {
      const { degraded: _degraded, ...item } = source.placed.get(id)!;
      return item;
    };
    const isNext = before && before.source === source && step.changes;
    const mirror = isNext ? before : new EntryList(step.items.map((item) => placedOf(idOf(item))));
    for (const id of isNext ? step.changes.map(idOf) : []) {
      mirror.set(id, null);
      if (source.has(id)) mirror.place(placedOf(id));
    }
    mirror.source = source;
    mirror.version = source.version ? VERSION_MARK + source.version : source.lastEventId;
    return mirror;
  }

  copy(version: string | null = null): EntryList {
    return new EntryList(this.items, version, this);
  }

  get(id: string): Placed | null {
    return this.items[this.indexOf(id)] || null;
  }

  /** Replaces an entry in its place, appends it, or removes it. */
  set(id: string, item: Placed | null): void {
    const at = this.indexOf(id);
    if (at < 0) {
      if (item) this.insert(this.items.length, item);
    } else if (item) this.items[at] = item;
    else {
      this.items.splice(at, 1);
      this.ranks.splice(at, 1);
      this.rankById.delete(id);
    }
  }

  /** An item whose neighbour is missing stays in place, or is appended. */
  apply(change: ShownChange, device?: string): void {
    const id = idOf(change);
    const known = this.get(id);
    if (change.type === 'remove' || (!known && !creates(change))) return this.set(id, null);
    const entry = entryAfter(known, change, device);
    this.set(id, entry);
    if (!change.position) return;
    const target = this.targetOf(change, this.indexOf(id));
    this.set(id, null);
    this.insert(target, entry);
  }

  /** Whether the list would look the same after the change. */
  shows(change: ShownChange): boolean {
    const at = this.indexOf(idOf(change));
    const known = this.items[at];
    if (!known) return !creates(change);
    if (change.type === 'remove' || entryAfter(known, change) !== known) return false;
    return !change.position || this.targetOf(change, at) === at;
  }

  /** Inserts a new entry in the order of the positions, which all entries must have. */
  place(item: Placed): void {
    const isBefore = (other: Placed): boolean =>
      other.position === item.position ? idOf(other) < idOf(item) : other.position! < item.position!;
    this.insert(
      search(this.items.length, (at) => isBefore(this.items[at]!)),
      item,
    );
  }

  private indexOf(id: string): number {
    const rank = this.rankById.get(id);
    return rank === undefined ? -1 : search(this.ranks.length, (at) => this.ranks[at]! < rank);
  }

  /** Returns the index at which a change puts the item that is at `at`. */
  private targetOf(change: ShownChange, at: number): number {
    const { position } = change;
    if (typeof position === 'string') return position === 'first' ? 0 : this.items.length - 1;
    const neighbour = this.indexOf(neighbourOf(change)!);
    if (neighbour < 0 || neighbour === at) return at;
    return neighbour - (neighbour > at ? 1 : 0) + ('after' in position! ? 1 : 0);
  }

  private insert(at: number, item: Placed): void {
    const { ranks } = this;
    const low = at > 0 ? ranks[at - 1]! : (ranks[0] || 0) - 2;
    const high = at < ranks.length ? ranks[at]! : low + 2;
    const rank = (low + high) / 2;
    this.items.splice(at, 0, item);
    // About 40 insertions into the same gap exhaust the precision of a number.
    if (rank === low || rank === high) return this.rank();
    ranks.splice(at, 0, rank);
    this.rankById.set(idOf(item), rank);
  }

  private rank(): void {
    this.ranks = this.items.map((_, at) => at);
    this.rankById = new Map(this.items.map((item, at) => [idOf(item), at]));
  }
}

/** Returns the list after its changes. */
export function withChanges(items: readonly Listed[], changes: readonly ShownChange[], device?: string): Listed[] {
  if (changes.length === 0) return items.slice();
  const list = new EntryList(items);
  for (const change of changes) list.apply(change, device);
  return list.items;
}
