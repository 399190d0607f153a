import { expect, it } from 'vitest';
import { filesBelow, readSource } from './source-tree.js';

const EXAMPLE = 'examples/because-you-liked/';
const blocks = [...readSource('docs/extend/tutorial.md').text.matchAll(/```ts\n\/\/ (\S+)\n([^]*?)```/g)];
const shown = new Map(blocks.map(([, file, code]) => [file!, code!]));

it('the tutorial shows every file of the example application in full', () => {
  const files = filesBelow(EXAMPLE.slice(0, -1));
  expect(files).toContain(`${EXAMPLE}src/app.module.ts`);
  for (const file of files) expect(shown.get(file.replace(EXAMPLE, '')), file).toBe(readSource(file).text);
});

it('its other code blocks are from the generated project', () => {
  const others = [...shown].filter(([file]) => !filesBelow(EXAMPLE.slice(0, -1)).includes(EXAMPLE + file));
  expect(others).not.toEqual([]);
  for (const [file, code] of others) expect(readSource(`examples/new-app/${file}`).text).toContain(code);
});
