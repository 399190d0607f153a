/** The subset of preact that the page uses. Preact's own types would load TypeScript's `dom` library for every file. */
export namespace JSX {
  interface Element {
    readonly type: unknown;
    readonly props: Readonly<Record<string, unknown>>;
  }
}
export type ComponentChildren = JSX.Element | string | number | boolean | null | undefined | readonly ComponentChildren[];
export function h(name: string, attributes: Readonly<Record<string, unknown>>, children?: ComponentChildren): JSX.Element;
/** @param into a DOM element */
export function render(drawn: JSX.Element, into: object): void;
