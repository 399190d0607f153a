/** The methods of any list, with the offline queue. */
import type { CallOptions } from '../call-options.js';
import { checkUpdate, checkId, checkNumber, checkPosition } from '../check.js';
import type { ClientParts } from '../client.js';
import { ClientError, mistake } from '../client-error.js';
import { idOf, isSameList, type Listed } from '../core/followed-list.js';
import type { ListOptions } from '../interfaces.js';
import { shapeOf } from '../list-shape.js';
import type { ListMethods } from '../open-list.js';
import { entryIn } from '../outcome.js';
import type { AnyChange } from './change.js';
import type { Reading } from './known-lists.js';
import type { QueueParts } from './offline-queue.js';
import { entryOf, queuedEntries, withChanges } from './overlay.js';

/** Marks the cursor of a page that the device served itself. No cursor of a gateway starts with it. */
const LOCAL = 'local:';

interface Page {
  readonly items: readonly Listed[];
  readonly nextCursor: string | null;
  readonly total: number | null;
}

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

/** @param asked the requested items; those that are missing from `items` are recorded as absent */
const entriesOf = (items: readonly Listed[], asked: readonly string[] = []): Reading =>
  new Map<string, Listed | null>([
    ...asked.map((id) => [id, null] as const),
    ...items.map((item) => [idOf(item), item] as const),
  ]);

const dateOf = ({ addedAt, writtenAt }: Listed): string => addedAt || writtenAt!;

export function offlineList(
  parts: ClientParts,
  { queue, copyOf, onChange, ...queued }: QueueParts,
  readQueued: QueuedRead,
  name: string,
): ListMethods {
  const { noun, isItemwise, checkValue } = shapeOf(name);
  const { device } = parts;
  const remote = parts.listOf(name).methods;
  const { known, learn } = copyOf(name);
  const own = (changes: readonly AnyChange[] = queued.changes()): AnyChange[] => changes.filter(({ list }) => list === name);
  const read: QueuedRead = async (given, fromGateway, local) => {
    await known.loading;
    const [result, changes] = await readQueued(given, fromGateway, local);
    return [result, own(changes)];
  };

  const knownItems = (state = known.latest): readonly Listed[] | undefined =>
    state ? state.items.map(({ position: _position, ...item }) => item) : undefined;
  const isQueued = (): boolean => own().length > 0;
  const glimpsed = (): readonly Listed[] => known.partial.items;
  /** A device that has never seen the whole list shows the items that it has seen, and its own changes. */
  const localItems = (state = known.latest): readonly Listed[] | undefined =>
    knownItems(state) || (!isItemwise && isQueued() && queue.status.isDelayed ? glimpsed() : undefined);

  const all: ListMethods['all'] = async (given) =>
    withChanges(
      ...(await read(
        given,
        (each) =>
          learn(
            () => remote.all(each),
            (items) => items.slice(),
          ),
        localItems,
      )),
      device,
    );

  const lookUp = async (
    ids: readonly string[],
    given: CallOptions | undefined,
    ask: (options: CallOptions) => Promise<readonly Listed[]>,
  ): Promise<Listed[]> => {
    const [items, changes] = await read(
      given,
      (each) =>
        learn(
          () => ask(each),
          (found) => entriesOf(found, ids),
        ),
      () =>
        localItems() ||
        (ids.every((id) => known.glimpsed.has(id) || queuedEntries(name, own()).has(id)) ? glimpsed() : undefined),
    );
    const byId = new Map(withChanges(items, changes, device).map((item) => [idOf(item), item]));
    return ids.map((id) => byId.get(id)!).filter(Boolean);
  };
  const getMany: ListMethods['getMany'] = (ids, given) => lookUp(ids, given, (each) => remote.getMany(ids, each));
  const get: ListMethods['get'] = async (id, given) =>
    (await lookUp([id], given, async (each) => [await remote.get(id, each)].filter(Boolean)))[0] || null;

  const pageOf = (items: readonly Listed[], { cursor, limit = 50, device: from, sort, order }: ListOptions): Page => {
    const found = items.filter(({ addedFrom }) => !from || Object(addedFrom).device === from);
    if (sort === 'added') found.sort((a, b) => (dateOf(a) + idOf(a) < dateOf(b) + idOf(b) ? -1 : 1));
    if (order === 'desc') found.reverse();
    const start = cursor ? Number(cursor.slice(LOCAL.length)) : 0;
    const end = start + limit;
    return { items: found.slice(start, end), nextCursor: end < found.length ? LOCAL + end : null, total: found.length };
  };

  /** The pages that have been read in sequence from the start of the list. */
  let paged: Page | null = null;
  const readingOf = (page: Page, { cursor, genre, device: from, sort, order }: ListOptions): Reading => {
    const earlier = !cursor ? [] : paged && paged.nextCursor === cursor && paged.items;
    if (isItemwise || !earlier || genre || from || sort === 'added' || sort === 'title' || order === 'desc')
      return entriesOf(page.items);
    const ids = new Set(page.items.map(idOf));
    const items = [...earlier.filter((item) => !ids.has(idOf(item))), ...page.items];
    paged = page.nextCursor ? { ...page, items } : null;
    // The earlier pages may be stale, so they must not replace a known list.
    return paged || (cursor && known.followed) ? entriesOf(page.items) : items;
  };

  const list: ListMethods['list'] = async (given = {}) => {
    const { cursor, genre, sort, limit } = given;
    if (limit !== undefined) checkNumber(limit, 'limit', 1, 500);
    // Genres and titles need the catalog, and only a gateway can read its own cursors.
    const isLocal = !isItemwise && !genre && sort !== 'title' && (!cursor || cursor.startsWith(LOCAL));
    await queued.loaded;
    if (isLocal && (cursor || isQueued())) return pageOf(await all(given), given);
    const [page, changes] = await read<Page, ListOptions>(
      given,
      (each) =>
        learn(
          () => remote.list(each),
          (found) => readingOf(found, given),
        ),
      () => {
        if (isItemwise && !cursor && (isQueued() || glimpsed().length > 0))
          return { items: glimpsed(), nextCursor: null, total: null, degraded: true };
        const items = isLocal ? knownItems() : undefined;
        return items && pageOf(items, given);
      },
    );
    // In an itemwise list, queued values come first, and are omitted from the pages that would otherwise contain them.
    const entries = queuedEntries(
      name,
      changes.filter(({ type }) => isItemwise || type === 'remove'),
    );
    const first = cursor ? [] : [...entries.values()].filter(Boolean);
    return { ...page, items: [...first, ...page.items.filter((item) => !entries.has(idOf(item)))] };
  };

  const follow: ListMethods['follow'] = (listener, given = {}) => {
    if (typeof listener !== 'function') throw mistake('the listener must be a function');
    let last: readonly Listed[] | null = null;
    const update = (): void => {
      // Until the queue has been read, the list would lack the changes from before a restart.
      const base = queued.isLoaded() && localItems(known.followed);
      const items = base && withChanges(base, own(), device);
      if (!items || (last && isSameList(last, items))) return;
      last = items;
      listener({ items, changes: null });
    };
    const stops = [onChange(update), remote.follow(() => {}, given), parts.ports.clock.after(0, update)];
    const stop = (): void => {
      parts.running.delete(stop);
      if (given.signal) given.signal.removeEventListener('abort', stop);
      stops.forEach((each) => each());
    };
    parts.running.add(stop);
    if (given.signal) given.signal.addEventListener('abort', stop);
    if (given.signal && given.signal.aborted) stop();
    return stop;
  };

  /** A write that cannot be queued must not overtake the queue. */
  const afterQueue = async <Result>(call: () => Promise<Result>): Promise<Result> => {
    await queue.flush().catch(({ code, message, status, details }: ClientError) => {
      throw new ClientError(code, message, { status, details });
    });
    return call();
  };

  const write = async (
    type: AnyChange['type'],
    item: string,
    fields: Partial<AnyChange>,
    given?: CallOptions,
  ): Promise<Listed> => {
    checkId(item, noun);
    if (fields.position !== undefined || type === 'move') checkPosition(fields.position, noun);
    const value = 'value' in fields ? checkValue(fields.value) : undefined;
    if (given && given.signal && given.signal.aborted) throw new ClientError('ABORTED', 'the change was cancelled');
    const change = await queued.enqueue({ list: name, type, itemId: item, ...fields, value });
    if (type === 'update')
      return (
        withChanges(knownItems() || glimpsed(), own()).find((each) => idOf(each) === item) || entryOf({ ...change, value: null })
      );
    return (type !== 'set' && (knownItems() || glimpsed()).find((each) => idOf(each) === item)) || entryOf(change, device);
  };

  return {
    add: (item, given = {}) => write('add', item, { position: given.position, value: given.value }, given),
    move: (item, position, given) => write('move', item, { position }, given),
    set: (item, value, given) => write('set', item, { value, position: given && given.position }, given),
    update: async (item, fields, given) => write('update', item, checkUpdate(fields, given), given),
    remove: async (item, given) => void (await write('remove', item, {}, given)),
    batch: (changes, given) =>
      afterQueue(() =>
        learn(
          () => remote.batch(changes, given),
          (results: readonly any[]) =>
            new Map(results.map((one) => [idOf(one), (one.result !== 'removed' && entryIn(one)) || null])),
        ),
      ),
    clear: (given) =>
      afterQueue(() =>
        learn(
          () => remote.clear(given),
          () => [],
        ),
      ),
    has: async (id, given) => !!(await get(id, given)),
    ...{ get, getMany, list, all, follow },
  };
}
