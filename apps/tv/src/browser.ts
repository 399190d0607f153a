/** Types for the browser APIs that the page uses, limited to what Chromium 68 supports. */
import type { ClientStorage } from '@app/client';

export interface Element {
  readonly dataset: Readonly<Record<string, string | undefined>>;
  readonly classList: { add(name: string): void };
  /** Present on input fields. */
  readonly value?: string;
  readonly offsetTop: number;
  readonly offsetHeight: number;
  readonly offsetWidth: number;
  readonly clientWidth: number;
  readonly clientHeight: number;
  scrollTop: number;
  scrollLeft: number;
  closest(selector: string): Element | null;
  querySelector(selector: string): Element | null;
  querySelectorAll(selector: string): ArrayLike<Element>;
  contains(other: Element | null): boolean;
  focus(options: { readonly preventScroll: boolean }): void;
  scrollTo(options: { readonly top?: number; readonly left?: number; readonly behavior: 'smooth' | 'auto' }): void;
}

interface BrowserEvent {
  readonly target: Element;
  /** For a click, 0 if it came from a keyboard or a screen reader. */
  readonly detail: number;
  readonly key: string;
  readonly keyCode: number;
  /** Whether the key is being held down. */
  readonly repeat: boolean;
  readonly shiftKey: boolean;
  readonly altKey: boolean;
  readonly ctrlKey: boolean;
  readonly metaKey: boolean;
  preventDefault(): void;
}

type Listen = (
  type: string,
  listener: (event: BrowserEvent) => void,
  options?: boolean | { readonly passive?: boolean; readonly capture?: boolean },
) => void;

export interface Page {
  readonly document: {
    readonly activeElement: Element | null;
    readonly hidden: boolean;
    getElementById(id: string): (Element & { readonly textContent: string }) | null;
    readonly addEventListener: Listen;
  };
  readonly location: { readonly hash: string; readonly pathname: string; readonly search: string; reload(): void };
  readonly history: { replaceState(data: unknown, unused: string, url: string): void };
  readonly sessionStorage: { getItem(key: string): string | null; setItem(key: string, value: string): void };
  readonly localStorage: ClientStorage;
  readonly addEventListener: Listen;
  readonly matchMedia: (query: string) => { readonly matches: boolean };
}

declare const self: unknown;

/** Chromium 68 has no `globalThis`. */
export const page = self as Page;
