/** Types for the browser APIs that the page uses. TypeScript's `dom` library would declare them for the server code too. */
const browser = globalThis as unknown as {
  readonly document: { getElementById(id: string): object | null };
  readonly location: { readonly hash: string; readonly pathname: string; reload(): void };
  readonly history: { replaceState(data: unknown, unused: string, url: string): void };
  readonly sessionStorage: { getItem(key: string): string | null; setItem(key: string, value: string): void };
  addEventListener(type: 'hashchange', listener: () => void): void;
  readonly FormData: new (form: object) => { get(name: string): string | null };
};

export const { document, location, history, sessionStorage, FormData } = browser;

/** Calls `listener` when the URL fragment changes. Such a change does not reload the page. */
export const onFragment = (listener: () => void): void => browser.addEventListener('hashchange', listener);

export interface Submission {
  readonly currentTarget: object;
  readonly submitter: { readonly value: string } | null;
  preventDefault(): void;
}
