/** Finds commands in the manual, so that a test runs what a reader would. A page is named as in `operate/upgrade`. */
import { readFileSync } from 'node:fs';
import { expect } from 'vitest';

/** Returns the only block of commands on a page that contains `text`. */
export function scriptWith(page: string, text: string): string {
  const blocks = [...readFileSync(`docs/${page}.md`, 'utf8').matchAll(/```sh\n([^]*?) *```/g)];
  const found = blocks.map(([, code]) => code!).filter((code) => code.includes(text));
  expect(found, `${text} in ${page}`).toHaveLength(1);
  return found[0]!;
}
