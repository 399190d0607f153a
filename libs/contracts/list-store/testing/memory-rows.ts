/**
 * In-memory rows for MemoryListStore and for fake store nodes. A write has two steps: `prepare` has no effect and returns the
 * complete operation, and `apply` performs it idempotently. A write whose reply was lost can therefore be retried.
 *
 * Callers must treat positions, operations and `seen` as opaque, because other engines encode them differently. Nothing is
 * replicated, so `seen` is just the row's operation count plus the session's writes with unknown outcomes.
 */
import {
  type AddAllRequest,
  checkUpdate,
  CLOCK_SKEW_MAX_MS,
  type CountRequest,
  DECLARED_LIST_TABLES,
  type FieldChange,
  fractionBetween,
  STORED_TABLES,
  ITEMS_AT_ONCE_MAX,
  type GetRequest,
  type Item,
  type PrepareAllReply,
  type ItemChange,
  KEEP_DATE,
  type ListReply,
  type ListRequest,
  type Operation,
  type Placement,
  refreshOf,
  replacesItem,
  type RowKey,
  type RowRequest,
  TriptychError,
  withFields,
} from '@app/contracts';
import type { Cancel } from '@app/time';
import type { EvictRequest, ItemResult, LimitedClearRequest, RowEvent, WriteAllRequest } from '../list-store.js';
import { decodeSeen, encodeSeen } from './counting-session-memory.js';

interface Row {
  readonly items: Map<string, Item>;
  /** For each item, the number of steps when its value was written. */
  readonly writtenAtStep: Map<string, number>;
  /** For each item, the add that wrote its value. */
  readonly adds: Map<string, Delta>;
  /** For each item, the upserts that create it if nothing else does. */
  readonly creations: Map<string, Delta[]>;
  /** For each item, its updates in the order of their ids. */
  readonly updates: Map<string, Delta[]>;
  /** For each item, the id of its last removal. */
  readonly removals: Map<string, number>;
  /** Ids of deltas that were applied, or superseded before they arrived. */
  readonly known: Set<number>;
  /** The change history: one step per known delta, in arrival order. */
  readonly steps: Step[];
  /** Number of leading steps that are no longer available to watchers. */
  forgottenCount: number;
  readonly listeners: Set<() => void>;
}

interface Step {
  readonly item: string;
  readonly before: Item | null;
}

/** A self-contained change to one item. */
interface Delta {
  readonly id: number;
  /** Ids of deltas that must have no effect if they arrive after this one. */
  readonly supersedes: readonly number[];
  readonly item: string;
  /** Null removes the item. */
  readonly position: string | null;
  readonly valueHex: string;
  readonly writtenAtMs: number;
  /** True for a move, which applies only if the item is still in the list. */
  readonly moves: boolean;
  /** True for an add that replaces a value. */
  readonly replaces?: boolean;
  /** True for an upsert that can create its item. Its value holds the defaults. */
  readonly creates?: boolean;
  /** True for an update that leaves the date alone. */
  readonly keepsDate?: boolean;
  /** Set for a removal in a batch, which does not remove a value that was written after this many steps. */
  readonly upToStep?: number;
  /** Set for an update, which applies only to the adds whose ids are in `bases`. */
  readonly update?: { readonly fields: readonly FieldChange[]; readonly bases: readonly number[] };
}

interface PrepareRequest extends RowRequest {
  readonly item: string;
  readonly operation: Operation;
  /** An earlier delta for the item with an unknown outcome. The new delta supersedes it. */
  readonly pending?: Uint8Array | undefined;
  readonly writtenAtMs?: number | undefined;
  readonly writtenBeforeMs?: number | undefined;
  readonly refreshAtMs?: number | undefined;
  readonly isCopy?: true | undefined;
  /** Whether an add replaces the value even in a set. */
  readonly replaces?: boolean;
}

/** `delta` is null if there is nothing to change. `item` is the item after the write. */
interface Prepared {
  readonly delta: Uint8Array | null;
  readonly item: Item | null;
}

/** An ItemResult as plain data. */
type PreparedResult =
  | Exclude<ItemResult, { result: 'rejected' }>
  | { readonly result: 'rejected'; readonly error: Pick<TriptychError, 'code' | 'message' | 'details'> };

export interface PreparedBatch {
  readonly results: readonly PreparedResult[];
  readonly deltas: readonly Uint8Array[];
  /** Records the deltas as having an unknown outcome. */
  readonly seen: Uint8Array;
}

/** Tables in which adding an existing item replaces its value. */
const REPLACED_BY_ADD: ReadonlySet<string> = new Set(
  STORED_TABLES.filter(({ siblings }) => siblings === 'latest').map(({ name }) => name),
);
const VALUE_MAX_BYTES = 8 * 1024;
const PAGE_MAX_ITEMS = 500;
const WHOLE_DIGITS = 8;
const MIDDLE = 50_000_000;

export class MemoryRows {
  readonly #rows = new Map<string, Row>();
  #lastId = 0;

  constructor(readonly options: { readonly maxItems: number; readonly wallMs: () => number }) {}

  /** Has no effect. The returned `seen` records the write as having an unknown outcome. */
  prepare(request: PrepareRequest): Prepared & { readonly seen: Uint8Array } {
    const prepared = this.#prepare(request);
    if (prepared.delta === null) return { ...prepared, seen: this.seenAfter(request) };
    if (isPlainUpdate(decode(prepared.delta))) return { ...prepared, seen: this.seenAfter(request) };
    const { count, pending } = decodeSeen(request.seen);
    return {
      ...prepared,
      seen: encodeSeen({ count, pending: [...pending, { item: request.item, id: decode(prepared.delta).id }] }),
    };
  }

  #prepare(request: PrepareRequest, row = this.#row(request)): Prepared {
    const { item, operation } = request;
    const present = row.items.get(item);
    const supersedes = decodeSeen(request.seen)
      .pending.filter((other) => other.item === item)
      .map(({ id }) => id);
    if (request.pending !== undefined && !isPlainUpdate(decode(request.pending))) supersedes.push(decode(request.pending).id);
    const creations = row.creations.get(item) ?? [];
    if (operation.kind === 'add' || operation.kind === 'remove')
      supersedes.push(...creations.flatMap(({ update }) => update!.bases));
    const keepsDate = operation.kind === 'update' && request.refreshAtMs === KEEP_DATE;
    const refreshAtMs =
      request.refreshAtMs === undefined || keepsDate || operation.kind === 'move'
        ? undefined
        : Math.max(request.refreshAtMs, present?.writtenAtMs ?? 0);
    const common = { id: ++this.#lastId, supersedes, item };
    const replaces = operation.kind === 'add' && (request.replaces === true || REPLACED_BY_ADD.has(request.table));
    if (operation.kind === 'remove') {
      if (present !== undefined && row.adds.get(item)!.writtenAtMs >= (request.writtenBeforeMs ?? Infinity))
        return { delta: null, item: null };
      if (present === undefined && supersedes.length === 0) return { delta: null, item: null };
      return { delta: encode({ ...common, position: null, valueHex: '', writtenAtMs: 0, moves: false }), item: null };
    }
    if (operation.kind === 'update' && request.table !== DECLARED_LIST_TABLES.map)
      throw new TriptychError('REQUEST_INVALID', `table ${request.table} does not support updates`);
    // A pending write may be a removal, which the upsert must survive. A refresh must survive an eviction, with the whole value.
    const mayCreate = operation.kind === 'update' && (present === undefined || supersedes.length > 0);
    const defaults = (refreshAtMs === undefined ? undefined : present?.value) ?? (mayCreate ? operation.defaults : undefined);
    if (operation.kind === 'update' && defaults !== undefined) {
      const [{ fields }, writtenAtMs] = [operation, refreshAtMs ?? this.options.wallMs()];
      const { value, position } = present ?? { value: defaults, position: positionAt('last', item, ordered(row)) };
      checkUpdate(value, fields);
      if (present === undefined) this.#checkRoom(row.items.size + 1);
      const [valueHex, update] = [Buffer.from(defaults).toString('hex'), { fields, bases: [common.id, ...supersedes] }];
      return {
        delta: encode({
          ...common,
          supersedes: [],
          position,
          valueHex,
          writtenAtMs,
          moves: false,
          creates: true,
          update,
          replaces: refreshAtMs !== undefined && present !== undefined,
        }),
        item: { item, position, value: withFields(value, fields), writtenAtMs },
      };
    }
    if (present === undefined && operation.kind !== 'add')
      throw new TriptychError('ITEM_NOT_FOUND', `${item} is not in the list`);
    if (operation.kind === 'update') {
      const [{ fields }, add, writtenAtMs] = [
        operation,
        row.adds.get(item)!,
        keepsDate ? present!.writtenAtMs : this.options.wallMs(),
      ];
      checkUpdate(present!.value, fields);
      const earlier = (row.updates.get(item) ?? []).map((each) => each.update!.bases).filter((bases) => bases.includes(add.id));
      const update = {
        fields,
        bases: [...new Set([add.id, ...creations.map(({ id }) => id), ...supersedes, ...earlier.flat()])],
      };
      return {
        delta: encode({ ...add, ...common, supersedes: [], valueHex: '', writtenAtMs, creates: false, update, keepsDate }),
        item: { ...present!, value: withFields(present!.value, fields), writtenAtMs },
      };
    }
    if (operation.kind === 'add') {
      if (operation.value.length > VALUE_MAX_BYTES) throw new TriptychError('STORE_VALUE_TOO_LARGE', 'the value is too large');
      if (present === undefined && !request.isCopy) this.#checkRoom(row.items.size + 1);
      if (
        present !== undefined &&
        !replaces &&
        refreshAtMs === undefined &&
        operation.placement === undefined &&
        supersedes.length === 0
      )
        return { delta: null, item: present };
    }
    const position =
      operation.placement === undefined && present !== undefined
        ? present.position
        : positionAt(operation.placement ?? 'last', item, ordered(row));
    const written = (replaces ? undefined : present) ?? {
      value: (operation as Extract<Operation, { kind: 'add' }>).value,
      writtenAtMs: request.writtenAtMs,
    };
    const nowMs = this.options.wallMs();
    const { value, writtenAtMs = nowMs } = written;
    const delta = {
      ...common,
      position,
      valueHex: Buffer.from(value).toString('hex'),
      writtenAtMs: refreshAtMs ?? (writtenAtMs > nowMs + CLOCK_SKEW_MAX_MS ? nowMs : writtenAtMs),
      moves: operation.kind === 'move',
      ...((replaces || refreshAtMs !== undefined) && present !== undefined && { replaces: true }),
    };
    return { delta: encode(delta), item: { item, position, value, writtenAtMs: delta.writtenAtMs } };
  }

  /** Has no effect. Prepares the removals and then the adds, each as if the preceding ones had been applied. */
  prepareBatch({ add = [], remove = [], ...request }: WriteAllRequest, isImport = false): PreparedBatch {
    const rowRequest = { table: request.table, row: request.row, seen: request.seen, refreshAtMs: request.refreshAtMs };
    const row = { ...this.#row(rowRequest), items: new Map(this.#row(rowRequest).items) };
    const deltas: Delta[] = [];
    const removals = remove.map((item): PreparedResult => {
      const before = row.items.get(item);
      const { delta } = this.#prepare({ ...rowRequest, item, operation: { kind: 'remove' } }, row);
      if (delta !== null) deltas.push({ ...decode(delta), upToStep: row.steps.length });
      row.items.delete(item);
      return before === undefined ? { result: 'absent' } : { result: 'removed', item: before };
    });
    const adds = add.map(({ item, value, writtenAtMs }): PreparedResult => {
      try {
        const result = row.items.has(item) ? 'present' : 'added';
        const replaces = isImport && writtenAtMs !== undefined;
        const refreshAtMs = refreshOf({ writtenAtMs }, request.refreshAtMs);
        const prepared = this.#prepare(
          { ...rowRequest, item, writtenAtMs, refreshAtMs, replaces, isCopy: request.isCopy, operation: { kind: 'add', value } },
          row,
        );
        if (prepared.delta !== null) deltas.push(decode(prepared.delta));
        row.items.set(item, prepared.item!);
        return { result, item: prepared.item! };
      } catch (error) {
        const { code, message, details } = error as TriptychError;
        return { result: 'rejected', error: { code, message, details } };
      }
    });
    const { count, pending } = decodeSeen(rowRequest.seen);
    const seen = encodeSeen({ count, pending: [...pending, ...deltas.map(({ item, id }) => ({ item, id }))] });
    return { results: [...adds, ...removals], deltas: deltas.map(encode), seen };
  }

  /** Like `prepareBatch`, for adds that are all accepted or all rejected. */
  prepareAll({ items, onlyIfNew, ...key }: AddAllRequest): Omit<PrepareAllReply, 'achieved'> {
    const found = this.get({ ...key, items: items.map(({ item }) => item) }); // also validates the names
    if (onlyIfNew === true && found.some((item) => item !== null)) return { deltas: [] };
    const add = items.filter(
      ({ value, writtenAtMs }, at) => writtenAtMs === undefined || !found[at] || replacesItem({ value, writtenAtMs }, found[at]),
    );
    const { results, deltas } = this.prepareBatch({ ...key, add }, true);
    for (const each of results) if (each.result === 'rejected') throw errorOf(each.error);
    return { deltas, ...(onlyIfNew === true && { areNew: true }) };
  }

  /** Prepares the removal of every item, including those that the session may have added. */
  prepareClear(request: LimitedClearRequest): PreparedBatch {
    const { table, row, seen, within } = request;
    const { items, writtenAtStep } = this.#row(request);
    const steps = within ? Math.max(0, ...within.map((one) => decodeSeen(one).count)) : Infinity;
    const isKept = (item: string): boolean => items.has(item) && writtenAtStep.get(item)! > steps;
    const pending = decodeSeen(seen).pending.map(({ item }) => item);
    return this.prepareBatch({
      table,
      row,
      seen,
      remove: [...new Set([...items.keys(), ...pending])].filter((item) => !isKept(item)),
    });
  }

  changedSince(key: RowKey, seen: Uint8Array): Set<string> {
    const steps = this.#row(key).steps.slice(decodeSeen(seen).count);
    return new Set(steps.map(({ item }) => item));
  }

  /** Removes the items that have not changed since `seen`. */
  evict({ table, row, items, seen }: EvictRequest): void {
    const changed = this.changedSince({ table, row }, seen);
    const remove = items.map(({ item }) => item).filter((item) => !changed.has(item));
    for (const delta of this.prepareBatch({ table, row, remove }).deltas) this.apply({ table, row }, delta);
  }

  /** Returns the item that a retry of the delta would bring back after another session's removal, if there is one. */
  broughtBackBy(key: RowKey, bytes: Uint8Array): string | undefined {
    const { id, item, replaces = false, supersedes } = decode(bytes);
    const { known, items, removals } = this.#row(key);
    return replaces && !known.has(id) && !items.has(item) && !supersedes.includes(removals.get(item)!) ? item : undefined;
  }

  /** Applies a delta idempotently. */
  apply(key: RowKey, bytes: Uint8Array): void {
    const delta = decode(bytes);
    const row = this.#row(key);
    const learn = (id: number): void => {
      if (!row.known.has(id)) row.steps.push({ item: delta.item, before: row.items.get(delta.item) ?? null });
      row.known.add(id);
    };
    for (const superseded of delta.supersedes) learn(superseded);
    if (row.known.has(delta.id)) return;
    learn(delta.id);
    const creations = (row.creations.get(delta.item) ?? []).filter(({ id }) => !delta.supersedes.includes(id));
    row.creations.set(delta.item, delta.creates ? [...creations, delta] : creations);
    if (delta.position === null) {
      row.removals.set(delta.item, delta.id);
      if ((row.writtenAtStep.get(delta.item) ?? 0) <= (delta.upToStep ?? Infinity)) row.items.delete(delta.item);
      if (creations[0] !== undefined) write(row, creations[0], creations[0].position!);
    } else write(row, delta, delta.position);
    for (const listener of [...row.listeners]) listener();
  }

  /** Returns the event that brings a watcher from `seen` up to date, or null if nothing changed. */
  eventSince(key: RowKey, seen: Uint8Array | undefined): RowEvent | null {
    const row = this.#row(key);
    const after = this.seenAfter(key);
    const { count } = decodeSeen(seen);
    const isKnown = count >= row.forgottenCount || count === row.steps.length;
    if (seen === undefined || !isKnown) return { kind: 'full', items: ordered(row), seen: after };
    const before = new Map<string, Item | null>();
    for (const step of row.steps.slice(count)) if (!before.has(step.item)) before.set(step.item, step.before);
    const changes = [...before].flatMap(([item, was]) => changeOf(item, was, row.items.get(item) ?? null));
    return changes.length === 0 ? null : { kind: 'changes', changes, seen: after };
  }

  /** Calls the listener after each change to the row. Returns a function that unsubscribes it. */
  onChange(key: RowKey, listener: () => void): Cancel {
    const { listeners } = this.#row(key);
    listeners.add(listener);
    return () => listeners.delete(listener);
  }

  get listenerCount(): number {
    return [...this.#rows.values()].reduce((sum, { listeners }) => sum + listeners.size, 0);
  }

  /** Discards the change history, keeping only the current state of each row. */
  forgetSteps(): void {
    for (const row of this.#rows.values()) row.forgottenCount = row.steps.length;
  }

  list(request: ListRequest): Pick<ListReply, 'items' | 'more' | 'lookedTo' | 'fromEnd'> {
    const { limit, after, where, fromEnd, before } = request;
    if (!Number.isInteger(limit) || limit < 1 || limit > PAGE_MAX_ITEMS) {
      throw new TriptychError('REQUEST_INVALID', `limit must be 1 to ${PAGE_MAX_ITEMS}, not ${limit}`);
    }
    if (fromEnd) {
      if (after !== undefined || where !== undefined)
        throw new TriptychError('REQUEST_INVALID', 'fromEnd cannot be combined with after or where');
      const items = ordered(this.#row(request)).filter((item) => before === undefined || compare(item, before) < 0);
      return { items: items.slice(-limit).reverse(), more: items.length > limit, fromEnd };
    }
    const rest = ordered(this.#row(request)).filter((item) => after === undefined || compare(item, after) > 0);
    if (where === undefined) return { items: rest.slice(0, limit), more: rest.length > limit };
    const found = rest.filter(({ value }) => has(value, where));
    const last = found[limit - 1];
    if (last === undefined || last === rest.at(-1)) return { items: found, more: false };
    return { items: found.slice(0, limit), more: true, lookedTo: { position: last.position, item: last.item } };
  }

  size(key: RowKey): number {
    return this.#row(key).items.size;
  }

  get(request: GetRequest): (Item | null)[] {
    const { items } = request;
    if (items.length < 1 || items.length > ITEMS_AT_ONCE_MAX || new Set(items).size < items.length) {
      throw new TriptychError('REQUEST_INVALID', `expected 1 to ${ITEMS_AT_ONCE_MAX} distinct items`);
    }
    return items.map((item) => this.#row(request).items.get(item) ?? null);
  }

  /** Returns the session's `seen` after a reply for the row. */
  seenAfter(request: RowRequest): Uint8Array {
    const { steps, known } = this.#row(request);
    return encodeSeen({ count: steps.length, pending: decodeSeen(request.seen).pending.filter(({ id }) => !known.has(id)) });
  }

  holders({ table, item }: CountRequest): string[] {
    return [...this.#rows].flatMap(([key, { items }]) => {
      if (!items.has(item)) return [];
      const [of, row] = JSON.parse(key) as [string, string];
      return of === table ? row : [];
    });
  }

  /** Returns every row of the table that was ever written, with its version. */
  versions(table: string): { readonly row: string; readonly version: string }[] {
    return [...this.#rows].flatMap(([key, { steps }]) => {
      const [of, row] = JSON.parse(key) as [string, string];
      return of === table && steps.length > 0 ? { row, version: String(steps.length) } : [];
    });
  }

  isEmpty(key: RowKey): boolean {
    return this.#row(key).items.size === 0;
  }

  #checkRoom(itemCount: number): void {
    const { maxItems } = this.options;
    if (itemCount > maxItems) throw new TriptychError('LIST_FULL', `a list holds at most ${maxItems} items`, { maxItems });
  }

  #row({ table, row }: RowKey): Row {
    const key = JSON.stringify([table, row]);
    let found = this.#rows.get(key);
    if (found === undefined)
      this.#rows.set(
        key,
        (found = {
          items: new Map(),
          writtenAtStep: new Map(),
          adds: new Map(),
          creations: new Map(),
          updates: new Map(),
          removals: new Map(),
          known: new Set(),
          steps: [],
          forgottenCount: 0,
          listeners: new Set(),
        }),
      );
    return found;
  }
}

export const errorOf = ({ code, message, details }: Pick<TriptychError, 'code' | 'message' | 'details'>): TriptychError =>
  new TriptychError(code, message, details);

const isPlainUpdate = ({ update, creates }: Delta): boolean => update !== undefined && !creates;

/** Applies an add, a move or an update. */
function write(row: Row, delta: Delta, position: string): void {
  const { item } = delta;
  const present = row.items.get(item);
  const isAdd = delta.creates ? present === undefined : !delta.moves && delta.update === undefined;
  if (delta.update)
    row.updates.set(
      item,
      [...(row.updates.get(item) ?? []), delta].sort((a, b) => a.id - b.id),
    );
  if (isAdd) {
    row.writtenAtStep.set(item, row.steps.length);
    row.adds.set(item, delta);
  } else if (present === undefined) return;
  const add = row.adds.get(item)!;
  const isCreation = (base: number): boolean => row.creations.get(item)?.some(({ id }) => id === base) === true;
  const updates = (row.updates.get(item) ?? []).filter(
    ({ id, update }) => update!.bases.includes(add.id) || (update!.bases.some(isCreation) && (add.creates || id > add.id)),
  );
  const written: Uint8Array = Uint8Array.from(Buffer.from(add.valueHex, 'hex'));
  row.items.set(item, {
    item,
    position: delta.update && present ? present.position : position,
    writtenAtMs: (updates.findLast(({ keepsDate }) => !keepsDate) ?? add).writtenAtMs,
    value: updates.reduce((value, { update }) => withFields(value, update!.fields), written),
  });
}

function changeOf(item: string, before: Item | null, now: Item | null): ItemChange[] {
  if (now === null) return before === null ? [] : [{ kind: 'removed', item }];
  const isSame = before !== null && before.writtenAtMs === now.writtenAtMs && Buffer.compare(before.value, now.value) === 0;
  if (!isSame) return [{ kind: 'added', item, now }];
  return before.position === now.position ? [] : [{ kind: 'moved', item, now }];
}

type Place = Pick<Item, 'position' | 'item'>;
const compareText = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);
const compare = (a: Place, b: Place): number => compareText(a.position, b.position) || compareText(a.item, b.item);
const ordered = (row: Row): Item[] => [...row.items.values()].sort(compare);

/** Whether the value matches `where`. Its attributes are the JSON object that follows its first byte. */
function has(value: Uint8Array, where: Readonly<Record<string, string>>): boolean {
  const attributes = JSON.parse(new TextDecoder().decode(value.subarray(1)) || '{}') as Record<string, unknown>;
  return Object.entries(where).every(([name, wanted]) => attributes[name] === wanted);
}

const encode = (delta: Delta): Uint8Array => new TextEncoder().encode(JSON.stringify(delta));
const decode = (bytes: Uint8Array): Delta => JSON.parse(new TextDecoder().decode(bytes)) as Delta;

/** Returns a position for `moved`. The item itself is ignored as a neighbour unless the placement names it. */
function positionAt(placement: Placement, moved: string, list: readonly Item[]): string {
  const others = list.filter(({ item }) => item !== moved);
  if (placement === 'first') return wholePosition(others[0]?.position, -1);
  if (placement === 'last') return wholePosition(others.at(-1)?.position, 1);
  const neighbour = 'before' in placement ? placement.before : placement.after;
  const found = list.find(({ item }) => item === neighbour);
  if (found === undefined) throw new TriptychError('NEIGHBOUR_NOT_FOUND', `${neighbour} is not in the list`, { neighbour });
  if (neighbour === moved) return found.position;
  const at = others.indexOf(found);
  if ('before' in placement)
    return others[at - 1] === undefined ? wholePosition(found.position, -1) : between(others[at - 1]!.position, found.position);
  return others[at + 1] === undefined ? wholePosition(found.position, 1) : between(found.position, others[at + 1]!.position);
}

function wholePosition(beside: string | undefined, step: -1 | 1): string {
  const whole = beside === undefined ? MIDDLE : Number(beside.slice(0, WHOLE_DIGITS)) + step;
  return String(whole).padStart(WHOLE_DIGITS, '0');
}

/** Keeps the whole part of `low`, which must remain a decimal number. */
function between(low: string, high: string): string {
  const whole = low.slice(0, WHOLE_DIGITS);
  const position = fractionBetween(low, high.startsWith(whole) ? high : `${whole}z`, '');
  if (position === null) throw new TriptychError('POSITION_EXHAUSTED', 'no position is left between the two items');
  return position;
}
