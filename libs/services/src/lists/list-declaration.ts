/** Declares a per-user list. The result is a declared service, which stored-list.ts implements. */
import { z } from 'zod';
import {
  assert,
  DECLARED_LIST_TABLES,
  ID_PATTERN,
  LIST_NAME_PATTERN,
  listRowPrefix,
  type RowKey,
  sharedRowName,
} from '@app/contracts';
import type { IndexedList } from '@app/list-store';
import { limitsProblem } from '@app/retention';
import { read } from '../declaration/method-declaration.js';
import { defineService, type ServiceDeclaration } from '../declaration/service-declaration.js';
import { requireIndependentFields } from './list-fields.js';
import { LIST_NAMES, listMethods } from './list-methods.js';
import type { IndexedService, MapService, SetService, UpdatableMapService } from './list-service.js';
import { requireValidUpgrade, type Upgrade } from './list-upgrade.js';
import { wholeList } from './whole-list.js';
import { requireDating } from './write-date.js';

export interface ListOptions {
  /** Whether the list belongs to a group instead of a user. It then needs a policy in `ListsModule.forFeature`. Default: false. */
  readonly shared?: boolean;
  /** The name under which the items are stored. To rename a list, set this to its first name. Default: the list's name. */
  readonly storedAs?: string;
  readonly kind: 'set' | 'map';
  readonly value?: z.ZodType;
  /**
   * Upgrades stored values as they are read, and the values that old devices send. For a renamed field, give its former name, under
   * which it stays stored. For a new required field, give a function that computes it from a value that lacks it. Default: none.
   */
  readonly upgrade?: Upgrade | undefined;
  /**
   * Gives a map the method `update`. Its value must be an object without a rule that spans fields.
   * Default: false.
   */
  readonly updatable?: boolean;
  /** Gives the list the methods `owners` and `estimateOwners`, which find the lists that have an item. Default: false. */
  readonly indexed?: boolean | undefined;
  /** Keeps only this many items, those that were most recently added, set or updated: 1 to 5,000. Default: no limit. */
  readonly keepNewest?: number | undefined;
  /** Removes an item this long after it was last added, set or updated, in ms: at least 1,000. Default: never. */
  readonly expireAfterMs?: number | undefined;
}

export interface ListDeclaration<S = unknown> extends ServiceDeclaration<S> {
  readonly list: ListOptions;
}

type IndexedIf<Indexed> = [Indexed] extends [true] ? IndexedService : unknown;

const ACROSS_OWNERS = { ...read({}), spansOwners: true as const };

/** The built-in services, and the other built-in routes under `/v1/users/:userId`. */
const TAKEN = ['films', 'favorites', 'bookmarks', 'ratings', 'rows', 'continue-watching', 'home'];

/** The ids are checked before lookups are merged. Otherwise, one caller's invalid id would fail the lookups of other callers. */
const Lookup = z.looseObject({
  items: z.array(z.string().regex(ID_PATTERN, 'must be 1 to 128 characters of A-Z a-z 0-9 . _ ~ -, and not "." or ".."')),
});

/**
 * Declares a list that every user or group has. `storedAs` or the name, the kind and `shared` identify the stored data, so a process
 * that changes the kind or `shared` of an existing list does not serve it.
 * @param name 1 to 40 characters of a-z, 0-9 and -, starting with a letter
 * @throws InvariantViolation if the name is malformed or built in, if a map has no value schema, if the schema is not from
 *   Zod 4 or its output is not JSON, or if a limit is out of range
 */
export function defineList<Indexed extends boolean = false>(
  name: string,
  options: Pick<ListOptions, 'shared' | 'storedAs' | 'keepNewest' | 'expireAfterMs'> & {
    readonly kind: 'set';
    readonly indexed?: Indexed;
  },
): ListDeclaration<SetService<null, undefined> & IndexedIf<NoInfer<Indexed>>>;
export function defineList<Value, Input, Indexed extends boolean = false>(
  name: string,
  options: Pick<ListOptions, 'shared' | 'storedAs' | 'keepNewest' | 'expireAfterMs'> & {
    readonly kind: 'set';
    readonly value: z.ZodType<Value, Input>;
    readonly upgrade?: Upgrade<NoInfer<Input>>;
    readonly indexed?: Indexed;
  },
): ListDeclaration<SetService<Value, Input> & IndexedIf<NoInfer<Indexed>>>;
export function defineList<Value, Input, Indexed extends boolean = false>(
  name: string,
  options: Pick<ListOptions, 'shared' | 'storedAs' | 'keepNewest' | 'expireAfterMs'> & {
    readonly kind: 'map';
    readonly value: z.ZodType<Value, Input>;
    readonly upgrade?: Upgrade<NoInfer<Input>>;
    readonly indexed?: Indexed;
    readonly updatable: true;
  },
): ListDeclaration<UpdatableMapService<Value, Input> & IndexedIf<NoInfer<Indexed>>>;
export function defineList<Value, Input, Indexed extends boolean = false>(
  name: string,
  options: Pick<ListOptions, 'shared' | 'storedAs' | 'keepNewest' | 'expireAfterMs'> & {
    readonly kind: 'map';
    readonly value: z.ZodType<Value, Input>;
    readonly upgrade?: Upgrade<NoInfer<Input>>;
    readonly indexed?: Indexed;
  },
): ListDeclaration<MapService<Value, Input> & IndexedIf<NoInfer<Indexed>>>;
export function defineList(name: string, list: ListOptions): ListDeclaration {
  const { kind, value, updatable = false } = list;
  const quoted = JSON.stringify(name);
  assert(LIST_NAME_PATTERN.test(name), `the list name ${quoted} must be 1 to 40 characters of a-z 0-9 -, starting with a letter`);
  assert(!TAKEN.includes(name), `the list name ${quoted} is taken by a built-in service or route; choose another name`);
  assert(
    kind === 'set' || (kind === 'map' && value !== undefined),
    `the list ${name} must be a set, or a map with a value schema`,
  );
  const { storedAs = name } = list;
  assert(
    LIST_NAME_PATTERN.test(storedAs) && !TAKEN.includes(storedAs),
    `storedAs of ${name} must be a valid name for a declared list`,
  );
  const problem = limitsProblem(list);
  assert(problem === null, `the list ${name} has an invalid limit: ${problem}`);
  if (value !== undefined) requireJsonOutput(name, value);
  if (list.upgrade !== undefined) requireValidUpgrade(name, list);
  assert(!updatable || kind === 'map', `the list ${name} is updatable, so it must be a map`);
  if (updatable) requireIndependentFields(name, value!);
  const { add, set, update, lookup, ...others } = listMethods(LIST_NAMES, (user) => listRow({ name, list }, user));
  const dated = { requireOf: requireDating };
  const methods = {
    ...others,
    writeAll: { ...others.writeAll, ...dated },
    all: { ...others.page, substitute: wholeList, isPaged: true as const },
    lookup: { ...lookup, request: Lookup },
    ...(kind === 'set' ? { add: { ...add, ...dated } } : { set: { ...set, ...dated } }),
    ...(updatable && { update: { ...update, ...dated } }),
    ...(list.indexed && { owners: ACROSS_OWNERS, estimateOwners: ACROSS_OWNERS }),
  };
  // The store client hedges, because it can choose another replica.
  return { ...defineService<unknown>(name, methods, { hedge: false }), list };
}

function requireJsonOutput(name: string, value: z.ZodType): void {
  try {
    z.toJSONSchema(value);
  } catch (error) {
    // The conversion visits every part of the schema, and reads fields that only Zod 4 has.
    assert(
      !(error instanceof TypeError),
      `the value of the list ${name} needs a schema whose parts are all from Zod 4: run npm install zod@4 (${(error as Error).message})`,
    );
    assert(
      false,
      `the values of the list ${name} are stored as JSON, so their schema must describe JSON: ${(error as Error).message}`,
    );
  }
}

export const listRow = ({ name, list }: Pick<ListDeclaration, 'name' | 'list'>, user: string): RowKey => ({
  table: DECLARED_LIST_TABLES[list.kind],
  row: list.shared === true ? sharedRowName(user, list.storedAs ?? name) : listRowPrefix(user) + (list.storedAs ?? name),
});

export const indexedListOf = ({ name, list }: ListDeclaration): IndexedList => ({
  table: DECLARED_LIST_TABLES[list.kind],
  list: list.storedAs ?? name,
});

/** Tests by shape, because an endpoint file has its own copy of this library. */
export function isListDeclaration(value: unknown): value is ListDeclaration {
  const { name, list } = Object(value) as Partial<ListDeclaration>;
  return typeof name === 'string' && (list?.kind === 'set' || list?.kind === 'map');
}
