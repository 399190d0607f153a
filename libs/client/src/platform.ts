/**
 * The platform APIs that the client uses, limited to what Chromium 68 supports. All access goes through `platform`, and a test
 * compiles this library without browser or Node types, so the compiler rejects any API that an old TV lacks.
 */
export interface Platform {
  readonly fetch?: FetchLike;
  /** Added in Chromium 66. Without it, requests cannot be cancelled and their responses are ignored instead. */
  readonly AbortController?: new () => { readonly signal: AbortSignalLike; abort(): void };
  readonly TextDecoder: new () => { decode(bytes?: Uint8Array, options?: { readonly stream: boolean }): string };
  /** In React Native, it does not validate, and its other getters throw. */
  readonly URL: new (url: string, base?: string) => { readonly href: string };
  atob(base64: string): string;
  readonly performance: { now(): number };
  /** Accessing this property throws if the user has disabled storage. */
  readonly localStorage?: ClientStorage;
  readonly location?: { readonly href: string };
  setTimeout(task: () => void, delayMs: number): unknown;
  clearTimeout(timer: unknown): void;
  /** Browsers only. */
  readonly addEventListener?: (type: 'online', listener: () => void) => void;
  readonly removeEventListener?: (type: 'online', listener: () => void) => void;
  /** Pages only, not workers. */
  readonly document?: PageDocument;
}

interface PageDocument {
  readonly hidden: boolean;
  addEventListener(type: 'visibilitychange', listener: () => void): void;
  removeEventListener(type: 'visibilitychange', listener: () => void): void;
}

/** The subset of `AbortSignal` that the client uses. */
export interface AbortSignalLike {
  readonly aborted: boolean;
  addEventListener(type: 'abort', listener: () => void): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

/** Storage for the session, such as `localStorage`. */
export interface ClientStorage {
  getItem(key: string): string | null;
  setItem(key: string, value: string): void;
  removeItem(key: string): void;
}

/** The subset of `fetch` that the client uses. */
export type FetchLike = (url: string, init: FetchInit) => Promise<FetchResponse>;

export interface FetchInit {
  readonly method: string;
  readonly headers: Record<string, string>;
  readonly body?: string | undefined;
  readonly cache?: 'no-cache';
  readonly redirect?: 'manual';
  // This is `any` because the browser and Node types of fetch each require their own AbortSignal class.
  readonly signal?: any;
}

export interface FetchResponse {
  readonly status: number;
  readonly headers: { forEach(each: (value: string, name: string) => void): void };
  /** Null or absent in browsers that cannot stream response bodies. */
  readonly body?: { getReader(): { read(): Promise<{ readonly done: boolean; readonly value?: any }> } } | null;
  text(): Promise<string>;
}

declare const self: unknown;

/** Chromium 68 has no `globalThis`, and Node has no `self`. */
export const platform = (typeof self === 'undefined' ? globalThis : self) as unknown as Platform;
