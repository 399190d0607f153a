/** The entries of a list, in order and by id. A change touches only its own entry, and moves references for the others. */
import { type FollowedList, idOf, isSameList, type Listed, type Update } from '../core/followed-list.js';
import { neighbourOf } from './change.js';
import { type ListState, type Placed, VERSION_MARK } from './conflict-rule.js';
import { entryOf, type ShownChange } from './overlay.js';

/** Returns `known` itself if the change makes no difference to it. */
function entryAfter(known: Placed | undefined, change: ShownChange, device?: string): Placed {
  const { type, fields, entry } = change;
  const written = entry || entryOf(change, device);
  if (!known) return written;
  // A response can be older than the list, which may have merged it with other updates.
  if (entry && (fields || type === 'add')) return known.writtenAt! < entry.writtenAt! ? entry : known;
  if (fields) return known.value ? { ...known, value: { ...known.value, ...fields } } : known;
  return type !== 'set' || isSameList([known], [written]) || (entry && known.writtenAt! > entry.writtenAt!) ? known : written;
}

const creates = ({ type, upsert }: ShownChange): boolean => type === 'add' || type === 'set' || !!upsert;

export class EntryList implements ListState {
  /** The stream's list, if this is a mirror of it. */
  source: FollowedList | undefined;
  readonly items: Placed[];

  constructor(
    items: readonly Placed[] = [],
    public version: string | null = null,
    private readonly byId = new Map(items.map((item) => [idOf(item), item])),
  ) {
    this.items = items.slice();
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
    return new EntryList(this.items, version, new Map(this.byId));
  }

  get(id: string): Placed | null {
    return this.byId.get(id) || null;
  }

  /** Replaces an entry in its place, appends it, or removes it. */
  set(id: string, item: Placed | null): void {
    const at = this.indexOf(id);
    if (item) {
      this.items[at < 0 ? this.items.length : at] = item;
      this.byId.set(id, item);
    } else if (this.byId.delete(id)) this.items.splice(at, 1);
  }

  /** An item whose neighbour is missing stays in place, or is appended. */
  apply(change: ShownChange, device?: string): void {
    const id = idOf(change);
    const known = this.byId.get(id);
    if (change.type === 'remove' || (!known && !creates(change))) return this.set(id, null);
    const entry = entryAfter(known, change, device);
    this.set(id, entry);
    if (!change.position) return;
    const at = this.indexOf(id);
    const target = this.targetOf(change, at);
    this.items.splice(at, 1);
    this.items.splice(target, 0, entry);
  }

  /** Whether the list would look the same after the change. */
  shows(change: ShownChange): boolean {
    const known = this.byId.get(idOf(change));
    if (!known) return !creates(change);
    if (change.type === 'remove' || entryAfter(known, change) !== known) return false;
    if (!change.position) return true;
    const at = this.items.indexOf(known);
    return this.targetOf(change, at) === at;
  }

  private indexOf(id: string): number {
    return this.byId.has(id) ? this.items.indexOf(this.byId.get(id)!) : -1;
  }

  /** Returns the index at which a change puts the item that is at `at`. */
  private targetOf(change: ShownChange, at: number): number {
    const { position } = change;
    if (typeof position === 'string') return position === 'first' ? 0 : this.items.length - 1;
    const neighbour = this.indexOf(neighbourOf(change)!);
    if (neighbour < 0 || neighbour === at) return at;
    return neighbour - (neighbour > at ? 1 : 0) + ('after' in position! ? 1 : 0);
  }

  /** Inserts a new entry in the order of the positions, which all entries must have. */
  place(item: Placed): void {
    const { items } = this;
    let [low, high] = [0, items.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      const other = items[middle]!;
      if (other.position === item.position ? idOf(other) < idOf(item) : other.position! < item.position!) low = middle + 1;
      else high = middle;
    }
    items.splice(low, 0, item);
    this.byId.set(idOf(item), item);
  }
}

/** Returns the list after its changes. */
export function withChanges(items: readonly Listed[], changes: readonly ShownChange[], device?: string): Listed[] {
  if (changes.length === 0) return items.slice();
  const list = new EntryList(items);
  for (const change of changes) list.apply(change, device);
  return list.items;
}
