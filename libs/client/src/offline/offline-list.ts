/**
 * The methods of any list, with the offline queue. What the user sees is always a base with the queued changes on top (entry-list.ts). The
 * base comes from a gateway, or from the device's copy if none responds. Writing a queued change into the copy would be simpler, but a change
 * that is later rejected could not be taken out again.
 */
import type { CallOptions, WriteOptions } from '../call-options.js';
import { checkUpdate, checkId, checkNumber, checkPosition } from '../check.js';
import type { ClientParts } from '../client.js';
import { ClientError, mistake } from '../client-error.js';
import { idOf, isSameList, type Listed, type Update } from '../core/followed-list.js';
import type { Cancel } from '../core/index.js';
import type { FollowOptions } from '../follow.js';
import type { ListOptions } from '../interfaces.js';
import { type ListShape, shapeOf } from '../list-shape.js';
import type { ListMethods, Page } from '../open-list.js';
import { cloneOf, entryIn } from '../outcome.js';
import type { AnyChange } from './change.js';
import type { Placed } from './conflict-rule.js';
import { EntryList, withChanges } from './entry-list.js';
import type { Reading } from './known-lists.js';
import type { ListCopy } from './list-copy.js';
import type { QueueParts } from './offline-queue.js';
import { entryOf, queuedEntries } from './overlay.js';
import { watchList } from './watch-list.js';

/** Marks the cursor of a page that the device served itself. No cursor of a gateway starts with it. */
const LOCAL = 'local:';

/**
 * Reads from a gateway, or from the device if none responds.
 * @param local returns undefined if the device has no copy
 * @returns the result, and the changes to all lists that it may lack
 */
export type QueuedRead = <Result, Options extends CallOptions>(
  given: Options | undefined,
  remote: (options: Options) => Promise<Result>,
  local?: () => Result | undefined,
) => Promise<readonly [Result, readonly AnyChange[]]>;

const withoutPosition = ({ position: _position, ...item }: Placed): Listed => item;

/** Copies JSON data. Unlike `cloneOf`, it does not serialize the strings, which are most of a list. */
function copyOf<Value>(value: Value): Value {
  if (!value || typeof value !== 'object') return value;
  if (Array.isArray(value)) return value.map(copyOf) as Value;
  const copy = { ...value };
  for (const name in copy) if (typeof copy[name] === 'object') copy[name] = copyOf(copy[name]);
  return copy;
}

/** Like `copyOf(withoutPosition(item))`, with one copy instead of two. */
function publicEntry(item: Placed): Listed {
  const copy: Record<string, unknown> = {};
  for (const name in item) if (name !== 'position') copy[name] = copyOf(item[name as keyof Placed]);
  return copy;
}

export function offlineList(parts: ClientParts, queued: QueueParts, readQueued: QueuedRead, name: string): ListMethods {
  const list = new DeviceList(parts, queued, readQueued, name);
  const calls: Omit<ListMethods, 'follow'> = {
    ...directWrites(list, queuedWrites(list)),
    ...lookups(list),
    list: pagedRead(list),
    all: (given) => readAll(list, given),
  };
  // A result shares its values with the device's copy and the queue, which must not see the application's edits.
  for (const [method, call] of Object.entries(calls) as [string, (...args: unknown[]) => Promise<unknown>][])
    Object.assign(calls, { [method]: (...args: unknown[]) => call(...args).then(cloneOf) });
  return { ...calls, follow: (listener, given) => follow(list, listener, given) };
}

/** The three sources of a list's contents: the gateways, the device's copy and the queue. */
class DeviceList {
  readonly shape: ListShape;
  readonly remote: ListMethods;
  readonly copy: ListCopy;

  constructor(
    readonly parts: ClientParts,
    readonly queued: QueueParts,
    private readonly readQueued: QueuedRead,
    readonly name: string,
  ) {
    this.shape = shapeOf(name);
    this.remote = parts.listOf(name).methods;
    this.copy = queued.copyOf(name);
  }

  /** Returns the queued changes to this list. */
  changes(ofAllLists: readonly AnyChange[] = this.queued.changes()): AnyChange[] {
    return ofAllLists.filter(({ list }) => list === this.name);
  }

  hasChanges(): boolean {
    return this.changes().length > 0;
  }

  /** Returns undefined if the device has never seen the whole list. */
  wholeCopy(): readonly Listed[] | undefined {
    const { latest } = this.copy.known;
    return latest ? latest.items.map(withoutPosition) : undefined;
  }

  /** Returns the entries that the device has seen individually. */
  partialCopy(): readonly Listed[] {
    return this.copy.known.partial.items;
  }

  /** Returns the partial copy if it may stand in for the whole list: while changes are delayed, which the user would otherwise not see. */
  standIn(): readonly Listed[] | undefined {
    return !this.shape.isItemwise && this.hasChanges() && this.queued.queue.status.isDelayed ? this.partialCopy() : undefined;
  }

  offlineBase(): readonly Listed[] | undefined {
    return this.wholeCopy() || this.standIn();
  }

  /**
   * A `QueuedRead` that returns only this list's changes.
   * @param readingOf extracts what the copy should store from a gateway's result
   */
  async read<Result, Options extends CallOptions>(
    given: Options | undefined,
    remote: (options: Options) => Promise<Result>,
    readingOf: (result: Result) => Reading,
    local: () => Result | undefined,
  ): Promise<readonly [Result, readonly AnyChange[]]> {
    await this.copy.known.loading;
    const [result, changes] = await this.readQueued(
      given,
      (options) => this.copy.callAndStore(() => remote(options), readingOf),
      local,
    );
    return [result, this.changes(changes)];
  }
}

/** A write of one item resolves once it is queued, with the entry that the user is going to see. */
function queuedWrites(list: DeviceList): Pick<ListMethods, AnyChange['type']> {
  const { noun, checkValue } = list.shape;
  const write = async (
    type: AnyChange['type'],
    item: string,
    fields: Partial<AnyChange>,
    given?: CallOptions,
  ): Promise<Listed> => {
    checkId(item, noun);
    const position = fields.position !== undefined || type === 'move' ? checkPosition(fields.position, noun) : undefined;
    const value = 'value' in fields ? checkValue(fields.value) : undefined;
    if (given && given.signal && given.signal.aborted) throw new ClientError('ABORTED', 'the change was cancelled');
    const change = await list.queued.enqueue({ list: list.name, type, itemId: item, ...fields, position, value });
    if (type === 'set') return entryOf(change, list.parts.device);
    const seen = list.copy.known.entryOf(item);
    const base = seen ? [withoutPosition(seen)] : [];
    if (type !== 'update') return base[0] || entryOf(change, list.parts.device);
    const changes = list.changes().filter((each) => idOf(each) === item);
    return withChanges(base, changes)[0] || entryOf({ ...change, value: null });
  };
  return {
    add: (item, given = {}) => write('add', item, { position: given.position, value: given.value }, given),
    move: (item, position, given) => write('move', item, { position }, given),
    set: (item, value, given) => write('set', item, { value, position: given && given.position }, given),
    update: async (item, fields, given) => write('update', item, checkUpdate(fields, given), given),
    remove: async (item, given) => {
      await write('remove', item, {}, given);
    },
  };
}

/** Batches, clears and conditional writes cannot be queued. They wait for the queue, which they must not overtake. */
function directWrites(
  { queued, remote, copy }: DeviceList,
  writes: Pick<ListMethods, AnyChange['type']>,
): Pick<ListMethods, AnyChange['type'] | 'batch' | 'clear'> {
  const afterQueue: ListCopy['callAndStore'] = async (call, readingOf) => {
    await queued.queue.flush().catch(({ code, message, status, details }: ClientError) => {
      throw new ClientError(code, message, { status, details });
    });
    return copy.callAndStore(call, readingOf);
  };
  type Write = (item: string, ...rest: unknown[]) => Promise<Listed>;
  const either =
    (type: AnyChange['type']): Write =>
    (item, ...rest) =>
      (Object(rest[/add|remove/.test(type) ? 0 : 1]) as WriteOptions).expected === undefined
        ? (writes[type] as Write)(item, ...rest)
        : afterQueue(
            () => (remote[type] as Write)(item, ...rest),
            (entry) => entriesOf(entry ? [entry] : [], [item]),
          );
  return {
    add: either('add'),
    move: either('move'),
    set: either('set'),
    update: either('update'),
    remove: either('remove') as ListMethods['remove'] & Write,
    batch: (changes, given) =>
      afterQueue(
        () => remote.batch(changes, given),
        (results) => new Map(results.map((one) => [idOf(one), (one.result !== 'removed' && entryIn(one)) || null])),
      ),
    clear: (given) =>
      afterQueue(
        () => remote.clear(given),
        () => [],
      ),
  };
}

async function readAll(list: DeviceList, given?: CallOptions): Promise<Listed[]> {
  const [base, changes] = await list.read(
    given,
    (options) => list.remote.all(options),
    (items) => items.slice(),
    () => list.offlineBase(),
  );
  return withChanges(base, changes, list.parts.device);
}

/** @param asked the requested items; those that are missing from `items` are recorded as absent */
const entriesOf = (items: readonly Listed[], asked: readonly string[] = []): Reading =>
  new Map<string, Listed | null>([
    ...asked.map((id) => [id, null] as const),
    ...items.map((item) => [idOf(item), item] as const),
  ]);

function lookups(list: DeviceList): Pick<ListMethods, 'get' | 'getMany' | 'has'> {
  const { known } = list.copy;
  const isKnown = (id: string): boolean => known.singles.has(id) || queuedEntries(list.name, list.changes()).has(id);
  const lookUp = async (
    ids: readonly string[],
    given: CallOptions | undefined,
    ask: (options: CallOptions) => Promise<readonly Listed[]>,
  ): Promise<Listed[]> => {
    const [base, changes] = await list.read(
      given,
      (options) =>
        ask(options).then(
          (found) => (ids.forEach((id) => known.unconfirmed.delete(id)), found),
          (error: ClientError) => {
            if (list.name === 'bookmarks' && error.advice === 'retry')
              for (const id of ids) known.unconfirmed.set(id, known.entryOf(id));
            throw error;
          },
        ),
      (found) => entriesOf(found, ids),
      () => list.offlineBase() || (ids.every(isKnown) ? list.partialCopy() : undefined),
    );
    const byId = new Map(withChanges(base, changes, list.parts.device).map((item) => [idOf(item), item]));
    return ids.map((id) => byId.get(id)!).filter(Boolean);
  };
  const get: ListMethods['get'] = async (id, given) =>
    (await lookUp([id], given, async (options) => [(await list.remote.get(id, options))!].filter(Boolean)))[0] || null;
  return {
    get,
    getMany: (ids, given) => lookUp(ids, given, (options) => list.remote.getMany(ids, options)),
    has: async (id, given) => !!(await get(id, given)),
  };
}

/** A queued change can belong on any page, so while there is one, the device cuts the pages from the whole list if it can. */
function pagedRead(list: DeviceList): ListMethods['list'] {
  const { isItemwise } = list.shape;
  const readingOf = pageCollector(list);
  return async (given = {}) => {
    const { cursor, genre, sort, limit } = given;
    if (limit !== undefined) checkNumber(limit, 'limit', 1, 500);
    // Genres and titles need the catalog, and only a gateway can read its own cursors.
    const isLocal = !isItemwise && !genre && sort !== 'title' && (!cursor || cursor.startsWith(LOCAL));
    await list.queued.loaded;
    if (isLocal && (cursor || list.hasChanges())) return pageOf(await readAll(list, given), given);
    const offlinePage = (): Page | undefined => {
      if (isItemwise && !cursor && (list.hasChanges() || list.partialCopy().length > 0))
        return { items: list.partialCopy(), nextCursor: null, total: null, degraded: true };
      const items = isLocal ? list.wholeCopy() : undefined;
      return items && pageOf(items, given);
    };
    const [page, changes] = await list.read(
      given,
      (options) => list.remote.list(options),
      (found) => readingOf(found, given),
      offlinePage,
    );
    // In an itemwise list, queued values come first, and are omitted from the pages that would otherwise contain them.
    const entries = queuedEntries(
      list.name,
      changes.filter(({ type }) => isItemwise || type === 'remove'),
    );
    const first = cursor ? [] : ([...entries.values()].filter(Boolean) as Listed[]);
    return { ...page, items: [...first, ...page.items.filter((item) => !entries.has(idOf(item)))] };
  };
}

const dateOf = ({ addedAt, writtenAt }: Listed): string => addedAt || writtenAt!;

/** Filters, sorts and cuts a list as a gateway would. */
function pageOf(items: readonly Listed[], { cursor, limit = 50, device: from, sort, order }: ListOptions): Page {
  const found = items.filter(({ addedFrom }) => !from || Object(addedFrom).device === from);
  if (sort === 'added') found.sort((a, b) => (dateOf(a) + idOf(a) < dateOf(b) + idOf(b) ? -1 : 1));
  if (order === 'desc') found.reverse();
  const start = cursor ? Number(cursor.slice(LOCAL.length)) : 0;
  const end = start + limit;
  return { items: found.slice(start, end), nextCursor: end < found.length ? LOCAL + end : null, total: found.length };
}

/** Returns a function that tells what a page adds to the copy: its entries, or the whole list once all pages have been read in order. */
function pageCollector({ shape, copy }: DeviceList): (page: Page, options: ListOptions) => Reading {
  /** The pages that have been read in sequence from the start of the list. */
  let collected: Page | null = null;
  return (page, { cursor, genre, device, sort, order }) => {
    const isFilteredOrSorted = genre || device || sort === 'added' || sort === 'title' || order === 'desc';
    const earlier = !cursor ? [] : collected && collected.nextCursor === cursor && collected.items;
    if (shape.isItemwise || isFilteredOrSorted || !earlier) return entriesOf(page.items);
    const ids = new Set(page.items.map(idOf));
    const items = [...earlier.filter((item) => !ids.has(idOf(item))), ...page.items];
    collected = page.nextCursor ? { ...page, items } : null;
    // The earlier pages may be stale, so they must not replace a known list.
    return collected || (cursor && copy.known.followed) ? entriesOf(page.items) : items;
  };
}

/** Calls the listener whenever the copy or the queue changes what the user sees. */
function follow(list: DeviceList, listener: (update: Update) => void, given: FollowOptions = {}): Cancel {
  const { parts, queued, remote, copy } = list;
  if (typeof listener !== 'function') throw mistake('the listener must be a function');
  let last: readonly Listed[] | null = null;
  /** The copy with the changes of the last update, to which further changes can be added until the copy changes. */
  let shown: EntryList | null = null;
  let applied: readonly AnyChange[] = [];
  let appliedEdition = 0;
  const update = (changes: readonly AnyChange[]): number => {
    const { followed, edition } = copy.known;
    const base = followed ? followed.items : list.standIn();
    if (!base) return 0;
    if (!shown || edition !== appliedEdition || applied.some(({ id }, at) => id !== Object(changes[at]).id))
      [shown, applied] = [changes.length === 0 ? null : followed ? followed.copy() : new EntryList(base), []];
    for (const change of changes.slice(applied.length)) shown!.apply(change, parts.device);
    [applied, appliedEdition] = [changes, edition];
    const items = (shown ? shown.items : base).slice();
    const isNew = !last || !isSameList(last, items);
    last = items;
    if (isNew) listener({ items: items.map(publicEntry), changes: null });
    return items.length;
  };
  const stops = [watchList(queued, list.name, parts.ports.clock, update), remote.follow(() => {}, { ...given, onStep() {} })];
  const stop = (): void => {
    parts.running.delete(stop);
    if (given.signal) given.signal.removeEventListener('abort', stop);
    stops.forEach((each) => each());
  };
  parts.running.add(stop);
  if (given.signal) given.signal.addEventListener('abort', stop);
  if (given.signal && given.signal.aborted) stop();
  return stop;
}
