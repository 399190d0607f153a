import { expect, it } from 'vitest';
import { brokenTypes } from './broken-types.js';

const RELEASED = `
declare const brand: unique symbol;
export type Id = string & { readonly [brand]: 'Id' };
export interface Options { seeds: readonly string[]; level?: 'one' | 'all'; onError?(error: Error): void }
export interface Page<T> { items: T[]; total: number; map<U>(convert: (item: T) => U): Page<U> }
export type Outcome = { kind: 'done'; count: number } | { kind: 'failed'; code: 'REQUEST_INVALID' | 'ACCESS_DENIED' };
export type Unwrapped<T> = T extends Promise<infer U> ? U : never;
export declare class Store {
  #private;
  private secret;
  constructor(name: string | number);
  list(id: Id, limit?: number): Promise<Page<string>>;
  add(item: string | Uint8Array): Outcome;
  close(): void;
}
export declare function connect(options: Options): Store;
export declare function drain(store: Store): void;
export declare function first<T extends object>(items: T[]): T;
export declare const LIMITS: Readonly<Record<string, Partial<{ bytes: number }>>>;
export declare const VERSION: string;
`;

function changesAfter(from: string, to: string): string[] {
  expect(RELEASED).toContain(from);
  const [released, today] = [RELEASED, RELEASED.replace(from, to)].map((text) => `// FILE store.d.cts\n${text}`);
  return brokenTypes(released!, today!, { lib: ['lib.es5.d.ts'], types: [] });
}

it.each([
  ['export declare const VERSION: string;', '', 'VERSION: is gone'],
  ['export declare const VERSION: string;', 'export type VERSION = string;', 'VERSION: is no longer a value'],
  ['VERSION: string', 'VERSION: Missing', 'VERSION: string cannot be resolved'],
  ['close(): void;', '', 'Store.close: is gone'],
  ['close(): void;', 'private close;', 'Store.close: is gone'],
  ["level?: 'one' | 'all';", '', 'Options.level: is gone'],
  ['level?:', 'level:', 'connect(argument 1).level: is now required'],
  ['level?:', 'zone: string; level?:', 'connect(argument 1).zone: is now required'],
  ["'one' | 'all'", "'one'", 'connect(argument 1).level: can no longer be "all"'],
  ['readonly string[]', 'string[]', 'connect(argument 1).seeds: changed from readonly string[] to string[]'],
  ['error: Error', 'error: Error | null', 'connect(argument 1).onError(argument 1): can now be null'],
  ['limit?: number', 'limit: number', 'Store.list(argument 2): is now required'],
  [', limit?: number', '', 'Store.list(argument 2): is gone'],
  ['item: string | Uint8Array', 'item: Uint8Array', 'Store.add(argument 1): can no longer be string'],
  ['name: string | number', 'name: string', 'Store(argument 1): can no longer be number'],
  ['Page<string>', 'Page<number>', 'Store.list()<1>.items<1>: changed from string to number'],
  ['total: number', 'total?: number', 'Store.list()<1>.total: is now optional'],
  ['count: number', 'count: string', 'Store.add().count: changed from number to string'],
  ["'ACCESS_DENIED'", "'ACCESS_DENIED' | 'other'", 'Store.add().code: can now be "other"'],
  ['Options): Store', 'Options): Store | null', 'connect(): can now be null'],
  ['bytes: number', 'size: number', 'LIMITS[key].bytes: is gone'],
  ["'Id'", "'Key'", 'Id.__@brand: changed from "Id" to "Key"'],
  ['T extends object', 'T extends Error', 'first<1>: changed from object to Error'],
  [
    '? U : never',
    '? U[] : never',
    'Unwrapped: changed from T extends Promise<infer U> ? U : never to T extends Promise<infer U> ? U[] : never',
  ],
])('replacing `%s` with `%s` is incompatible', (from, to, change) => expect(changesAfter(from, to)).toContain(`store ${change}`));

it.each([
  ['export declare const', 'export declare const NAME: string; export declare const'],
  ['private secret;', 'private other; flush(): void;'],
  ['level?:', 'zone?: string; level?:'],
  ['seeds:', 'seeds?:'],
  ["'one' | 'all'", "'one' | 'two' | 'all'"],
  ['error: Error', 'error: Error, attempt: number'],
  ["'ACCESS_DENIED'", "'ACCESS_DENIED' | 'WRITE_EXPIRED'"],
  ['total: number', 'total: number; cursor: string'],
  ['count: number', 'count: number; bytes: number'],
  ['limit?: number', 'limit?: number | null, cursor?: string'],
  ['close(): void;', 'close(force: boolean): void; close(): Promise<void>;'],
])('replacing `%s` with `%s` is compatible', (from, to) => expect(changesAfter(from, to)).toEqual([]));
