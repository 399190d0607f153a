/** Maps the methods of any list to its routes. */
import type { AddOptions, CallOptions, WriteOptions } from './call-options.js';
import type { Ask } from './calls.js';
import { checkUpdate, checkId, checkPosition } from './check.js';
import { ClientError } from './client-error.js';
import { idOf, isSameList, type Listed, writeOf } from './core/followed-list.js';
import type { Asked, CallEnvironment } from './flight.js';
import { type Following, makeFollow } from './follow.js';
import type { AllOptions, ListOptions } from './interfaces.js';
import type { ListShape, NewItem } from './list-shape.js';
import { batchOf, listWrites } from './list-writes.js';
import type { BatchResponse, BatchResult } from './outcome.js';
import { IF_ABSENT, type Read, readForWrite, readMany, readOne } from './reads.js';

export interface Page {
  readonly items: readonly Listed[];
  readonly nextCursor: string | null;
  readonly total: number | null;
  readonly degraded?: boolean;
}

/** The methods that `Favorites`, `Marks` and `List` describe, for any kind of entry. */
export interface ListMethods {
  add(item: string, options?: AddOptions & { readonly value?: unknown }): Promise<Listed>;
  set(item: string, value: unknown, options?: AddOptions): Promise<Listed>;
  update(item: string, fields: unknown, options?: WriteOptions): Promise<Listed>;
  remove(item: string, options?: WriteOptions): Promise<void>;
  move(item: string, position: AddOptions['position'], options?: WriteOptions): Promise<Listed>;
  batch(
    changes: { readonly add?: readonly (string | NewItem)[]; readonly remove?: readonly string[] },
    options?: CallOptions,
  ): Promise<readonly BatchResult[]>;
  clear(options?: CallOptions): Promise<number>;
  has(item: string, options?: CallOptions): Promise<boolean>;
  get(item: string, options?: AllOptions): Promise<Listed | null>;
  getMany(items: readonly string[], options?: AllOptions): Promise<readonly Listed[]>;
  list(options?: ListOptions): Promise<Page>;
  all(options?: AllOptions): Promise<readonly Listed[]>;
  follow: Following['follow'];
}

export interface OpenList extends Pick<Following, 'written'> {
  readonly readForWrite: (item: string, options: CallOptions) => ReturnType<typeof readForWrite>;
  readonly methods: ListMethods;
  readonly path: string;
  readonly enqueue: ReturnType<typeof listWrites> | null;
}

const PAGE_MAX = 500;
/** Maximum number of times that `all` reads a list that keeps changing. */
const READINGS_MAX = 4;

export function openList(environment: CallEnvironment, ask: Ask, read: Read, path: string, shape: ListShape): OpenList {
  const { noun, isItemwise, checkValue } = shape;
  const { device } = environment;
  const checked = (item: unknown): string => checkId(item, noun);

  /** An item that moves to a later page during the read gets its later position. One that moves to an earlier page is missed. */
  const readPages = async (options?: AllOptions): Promise<readonly [items: readonly Listed[], pageCount: number]> => {
    const items = new Map<string, Listed>();
    let cursor: string | null = null;
    let pageCount = 0;
    do {
      const page: Page = await read(path, { ...options, limit: PAGE_MAX, cursor }, 'limit cursor include');
      page.items.forEach((item) => {
        items.delete(idOf(item));
        items.set(idOf(item), item);
      });
      cursor = page.nextCursor;
      pageCount++;
    } while (cursor);
    return [[...items.values()], pageCount];
  };
  const all: ListMethods['all'] = async (options) => {
    let [items, pageCount] = await readPages(options);
    for (let readings = 1; pageCount > 1 && readings < READINGS_MAX; readings++) {
      const before = items;
      [items, pageCount] = await readPages(options);
      if (isSameList(before, items)) break;
    }
    return items;
  };

  const { follow, written } = makeFollow(environment, path, all);

  const forWrite: OpenList['readForWrite'] = (item, options) => readForWrite(read, path, item, options);
  /** Only a read of the item's own path has its tag, whereas the expected entry may come from any read. */
  const conditionOf = async (item: string, options: WriteOptions): Promise<Asked['headers']> => {
    const [entry, condition] = await forWrite(item, options);
    if (!entry || writeOf(entry) !== writeOf(options.expected!))
      throw new ClientError('PRECONDITION_FAILED', `${item} has changed`);
    if (!condition) throw new ClientError('NOT_A_GATEWAY', `the ETag of ${item} is missing`);
    return condition;
  };

  const write = async (
    method: Asked['method'],
    item: string,
    options: WriteOptions = {},
    body?: { readonly position?: unknown; readonly fields?: unknown },
    query?: string,
  ): Promise<Listed> => {
    const { expected } = Object(options) as WriteOptions;
    const asked = { method, path: `${path}/${checked(item)}`, query, body };
    const headers = expected ? await conditionOf(item, options) : expected === null ? IF_ABSENT : undefined;
    // A batch cannot hold a condition, a position or an update.
    const isAlone = headers || (body && (body.position || body.fields));
    const result = await ask<Listed>({ ...asked, headers, item: isAlone ? undefined : item }, options);
    written(item, !!body);
    return result;
  };
  const writeAll = async <Body>(asked: Asked, options?: CallOptions): Promise<Body> => {
    const result = await ask<Body>(asked, options);
    // No item is awaited on the stream, but a poll that is in progress is now out of date.
    written('', false);
    return result;
  };
  const newItem = (given: string | NewItem): NewItem =>
    noun === 'film'
      ? { itemId: checked(given) }
      : { itemId: checked(Object(given).itemId), value: checkValue((given as NewItem).value) };
  const getMany = readMany<Listed>(read, path, noun);
  // `?ids=` also finds an item named `events`, whose own path is the event stream.
  const get: ListMethods['get'] = isItemwise
    ? readOne<Listed>(read, path)
    : async (item, options) => (await getMany([item], options))[0] || null;

  const put = async (item: string, value: unknown, options: AddOptions = {}, query?: string): Promise<Listed> => {
    const position = options.position === undefined ? undefined : checkPosition(options.position, noun);
    return write('PUT', item, options, shape.addBody(position, checkValue(value), device), query);
  };

  const methods: ListMethods = {
    add: (item, options) => put(item, options && options.value, options),
    set: (item, value, options) => put(item, value, options, shape.setQuery),
    update: async (item, fields, options) => write('PATCH', item, options, checkUpdate(fields, options)),
    remove: async (item, options) => {
      await write('DELETE', item, options);
    },
    move: async (item, position, options) => write('PATCH', item, options, { position: checkPosition(position, noun) }),
    batch: async ({ add = [], remove = [] }, options) =>
      (await writeAll<BatchResponse>(batchOf(path, shape.batchBody(add.map(newItem), remove.map(checked), device)), options))
        .results,
    clear: async (options) => (await writeAll<{ removed: number }>(batchOf(path, { clear: true }), options)).removed,
    has: async (item, options) => !!(await get(item, options)),
    get,
    getMany,
    list: (options) => read(path, options, 'limit cursor genre device sort order include'),
    all,
    follow,
  };
  return { path, methods, written, readForWrite: forWrite, enqueue: isItemwise ? null : listWrites(environment, path, shape) };
}
