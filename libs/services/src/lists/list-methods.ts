/** Declares the methods that every list has. */
import type { RowKey } from '@app/contracts';
import type { BatchItems } from '@app/list-store';
import { type MethodDeclaration, read, stream, write } from '../declaration/method-declaration.js';
import { LOOKUP_MAX, type ServiceCall } from '../service.js';

/** The names that a list's service uses for these fields in its requests and replies. */
export interface ListNames {
  readonly item: string;
  readonly items: string;
  readonly entry: string;
  readonly entries: string;
}

export const LIST_NAMES: ListNames = { item: 'item', items: 'items', entry: 'entry', entries: 'entries' };

/** A request or reply in which some fields are named by `ListNames`. The public interface of each service has their types. */
export type Named<Known = unknown> = Known & Readonly<Record<string, any>>;

export type ListMethod = 'page' | 'lookup' | 'add' | 'set' | 'update' | 'move' | 'remove' | 'writeAll' | 'clear' | 'watch';

/** The methods of a list, or of its client. Each kind of list exposes a subset. */
export type ListCalls = Readonly<Record<ListMethod, ServiceCall<any, any>>>;

export function listMethods(
  names: ListNames,
  rowOf: (user: string) => RowKey,
): Record<ListMethod, MethodDeclaration & { readonly batch?: any }> {
  const row = ({ user }: Named): RowKey => rowOf(user);
  const item = (request: Named): string => request[names.item];
  const writeItem = write<any, any>({ row, item });
  const itemsOf = ({ add = [], remove = [] }: Named): BatchItems => ({
    add: add.map((one: Named | string) => ({ item: typeof one === 'string' ? one : item(one) })),
    remove,
  });
  return {
    page: { ...read<any, any>({ row }), followsDeadline: true },
    lookup: {
      ...read<any, any>({ row, batch: { keys: names.items, values: 'found', keysMax: LOOKUP_MAX } }),
      followsDeadline: true,
    },
    add: writeItem,
    set: writeItem,
    update: writeItem,
    move: writeItem,
    remove: writeItem,
    writeAll: { ...write<any, any>({ row }), itemsOf },
    clear: { ...write<any, any>({ row }), itemsOf: () => ({}) },
    watch: stream<any, any>({ access: row }),
  };
}
