/**
 * Prefixes a store's positions and opaque bytes with a mark. Like a real store, the marked store rejects positions and bytes from
 * any other store, so a test fails if a migration sends them to the wrong one.
 */
import { assert } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { catchError, defer, map, type Observable, throwError } from 'rxjs';
import type { MigrationSide } from '../migration-plan.js';

const BYTES = new Set(['seen', 'atLeast', 'delta', 'state']);

/** @param mark one ASCII letter; `o` marks the old store */
export function markedStore<S extends ListStore>(store: S, mark: string): MigrationSide & { readonly store: S } {
  const made = (bytes: Uint8Array): boolean => bytes[0] === mark.charCodeAt(0);
  const give = (value: unknown): unknown =>
    changed(
      value,
      (text) => mark + text,
      (bytes) => Buffer.concat([Buffer.from(mark), bytes]),
    );
  const take = (value: unknown): unknown =>
    changed(
      value,
      (text) => {
        assert(text[0] === mark, `${text} is no position of store ${mark}`);
        return text.slice(1);
      },
      (bytes) => {
        assert(made(bytes), `bytes of another store than ${mark}`);
        return bytes.subarray(1);
      },
      // A limited clear ignores the limits from another store.
      made,
    );
  const call = (owner: object | undefined, name: string) => (request: unknown, context: unknown) =>
    defer(() => (owner as Record<string, (...call: unknown[]) => Observable<unknown>>)[name]!(take(request), context)).pipe(
      map(give),
      catchError((error: object) => throwError(() => Object.assign(error, give({ ...error })))),
    );
  const names = ['write', 'writeAll', 'clear', 'addAll', 'list', 'get', 'count', 'watch', 'scan'] as const;
  return {
    engine: mark === 'o' ? 'cassandra' : 'triptych',
    store: {
      ...Object.fromEntries(names.map((name) => [name, call(store, name)])),
      ownerIndex: store.ownerIndex,
      retention: { ...store.retention, evict: call(store.retention, 'evict') },
    } as unknown as S,
    made,
    madePosition: (position) => position[0] === mark,
  };
}

function changed(
  value: unknown,
  text: (text: string) => string,
  bytes: (bytes: Uint8Array) => Uint8Array,
  isOwn: (bytes: Uint8Array) => boolean = () => true,
): unknown {
  if (Array.isArray(value)) return value.map((each) => changed(each, text, bytes));
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array || value instanceof Error) return value;
  const copy: Record<string, unknown> = { ...value };
  for (const name in copy) {
    const field = copy[name];
    if (name === 'position' && typeof field === 'string') copy[name] = text(field);
    else if (typeof field !== 'object') continue;
    else if (name === 'within') copy[name] = (field as Uint8Array[]).filter(isOwn).map(bytes);
    else copy[name] = BYTES.has(name) && field instanceof Uint8Array ? bytes(field) : changed(field, text, bytes);
  }
  return copy;
}
