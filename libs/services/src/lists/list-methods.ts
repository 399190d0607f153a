/**
 * The methods that every list has. The lists were released with different names for the same fields: a declared list has `item` and
 * `entry` where favorites have `film` and `favorite`. Shared code looks the names up, as in `request[names.item]`, because translating
 * them would copy every request and reply.
 */
import type { Placement, RowKey } from '@app/contracts';
import type { BatchItems } from '@app/list-store';
import { type MethodDeclaration, read, stream, write } from '../declaration/method-declaration.js';
import {
  type ConsistencyOptions,
  LOOKUP_MAX,
  type LookupReply,
  type PageReply,
  type PageRequest,
  type ReplyMetadata,
  type ServiceCall,
} from '../service.js';
import type { ListClear, ListResult, ListWatch, ListWrite } from './list-service.js';

/** The names that a list's service uses for these fields in its requests and replies. */
export interface ListNames {
  readonly item: string;
  readonly items: string;
  readonly entry: string;
  readonly entries: string;
}

export const LIST_NAMES = { item: 'item', items: 'items', entry: 'entry', entries: 'entries' } as const;

/**
 * The names against which shared code is compiled, because TypeScript checks a computed key only if its type is a literal. No list has
 * these names, so `request[names.item]` compiles and `request.item` does not.
 */
export type PlaceholderNames = { readonly [Name in keyof ListNames]: `<${Name}>` };

type Field<Name extends string, Value> = Readonly<Record<Name, Value>>;
type Owner = Field<'user', string>;
/** See `WriteRequest.ageMs`. */
type Aged = { readonly ageMs?: number | undefined };
type Placed<Entry> = Entry & { readonly position: string };

export type WithItem<Names extends ListNames = PlaceholderNames> = Field<Names['item'], string>;
export type ItemWrite<Names extends ListNames = PlaceholderNames> = Omit<ListWrite, 'item' | 'expected'> &
  WithItem<Names> &
  Aged & { readonly expected?: object | 'present' | null | undefined };
/** `withPositions` asks for the `position` of each entry. A service may ignore it. */
type Lookup<Names extends ListNames> = Owner &
  ConsistencyOptions & { readonly withPositions?: boolean } & Field<Names['items'], readonly string[]>;
type Batch<Add> = ListClear & Aged & { readonly add?: readonly Add[]; readonly remove?: readonly string[] };

export interface FieldsUpdate {
  readonly fields: object;
  readonly upsert?: boolean;
}

/** `EntryReply`, with any names. */
export type ReplyOf<Entry, Names extends ListNames = PlaceholderNames> = ReplyMetadata & Field<Names['entry'], Entry>;

/** `ListResult`, with any names. */
export type ResultOf<Entry, Names extends ListNames = PlaceholderNames> = WithItem<Names> &
  (
    | ({ readonly result: 'added' | 'present' | 'removed' } & Field<Names['entry'], Entry>)
    | { readonly result: 'absent' }
    | Omit<Extract<ListResult<unknown>, { readonly result: 'rejected' }>, 'item'>
  );

type ChangeOf<Entry, Names extends ListNames> =
  | ({ readonly kind: 'added' | 'moved' } & Field<Names['entry'], Placed<Entry>>)
  | ({ readonly kind: 'removed' } & WithItem<Names>);

/** `ListEvent`, with any names. */
export type EventOf<Entry, Names extends ListNames = PlaceholderNames> =
  | ({ readonly kind: 'list'; readonly seen: Uint8Array } & Field<Names['entries'], readonly Placed<Entry>[]>)
  | { readonly kind: 'changes'; readonly seen: Uint8Array; readonly changes: readonly ChangeOf<Entry, Names>[] };

/**
 * The methods of a list, or of its client. Each kind of list exposes a subset. `Content` has the fields of a write that are stored, and
 * `Filter` has the fields of a page request that select entries.
 */
export interface ListCalls<Entry = object, Names extends ListNames = PlaceholderNames, Content = object, Filter = object> {
  readonly page: ServiceCall<Owner & PageRequest & Filter, PageReply<Entry>>;
  readonly lookup: ServiceCall<Lookup<Names>, LookupReply<Entry>>;
  readonly add: ServiceCall<ItemWrite<Names> & Content & { readonly position?: Placement }, ReplyOf<Entry, Names>>;
  readonly set: this['add'];
  readonly update: ServiceCall<ItemWrite<Names> & FieldsUpdate, ReplyOf<Entry, Names>>;
  readonly move: ServiceCall<ItemWrite<Names> & { readonly position: Placement }, ReplyOf<Entry, Names>>;
  readonly remove: ServiceCall<ItemWrite<Names>, ReplyMetadata>;
  readonly writeAll: ServiceCall<
    Batch<WithItem<Names> & Content>,
    ReplyMetadata & { readonly results: readonly ResultOf<Entry, Names>[] }
  >;
  readonly clear: ServiceCall<ListClear, ReplyMetadata & { readonly removed: number }>;
  readonly watch: ServiceCall<ListWatch, EventOf<Entry, Names>>;
}

export type ListMethod = keyof ListCalls;

export function listMethods(
  listNames: ListNames,
  rowOf: (user: string) => RowKey,
): Record<ListMethod, Omit<MethodDeclaration, 'batch'>> {
  const names = listNames as PlaceholderNames;
  const row = ({ user }: Owner): RowKey => rowOf(user);
  const item = (request: WithItem): string => request[names.item];
  const writeItem = write<ItemWrite, unknown>({ row, item });
  // A batch of favorites has only the ids of its films.
  const itemsOf = ({ add = [], remove = [] }: Batch<WithItem | string>): BatchItems => ({
    add: add.map((one) => ({ item: typeof one === 'string' ? one : item(one) })),
    remove,
  });
  const batch = { keys: names.items, values: 'found', keysMax: LOOKUP_MAX } as const;
  return {
    page: { ...read<Owner, unknown>({ row }), followsDeadline: true },
    lookup: { ...read<Lookup<PlaceholderNames>, LookupReply<unknown>>({ row, batch }), followsDeadline: true },
    add: writeItem,
    set: writeItem,
    update: writeItem,
    move: writeItem,
    remove: writeItem,
    writeAll: { ...write<Owner, unknown>({ row }), itemsOf },
    clear: { ...write<Owner, unknown>({ row }), itemsOf: () => ({}) },
    watch: stream<Owner, unknown>({ access: row }),
  };
}
