import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { HomePage } from '../home/home-view.js';

const ROOT = new URL('../../../../', import.meta.url);
const textOf = (path: string): string => readFileSync(new URL(path, ROOT), 'utf8');

const guide = textOf('docs/extend/endpoints.md');
const blocks = [...guide.matchAll(/^```(\w*)\n(.*?)^```$/gms)].map(([, language, text]) => ({
  language: language!,
  text: text!,
}));

/** Every code block of the guide names a source file and is a literal part of it. */
describe('docs/extend/endpoints.md', () => {
  const code = blocks.filter(({ language }) => language === 'ts');

  it('has only code blocks that are checked here', () => {
    expect(code.length).toBeGreaterThanOrEqual(4);
    expect([...new Set(blocks.map(({ language }) => language))].sort()).toEqual(['json', 'ts']);
  });

  it.each(code.map(({ text }) => [text.slice(0, text.indexOf('\n')), text.slice(text.indexOf('\n') + 1)]))(
    'quotes %s literally',
    (first, quoted) => {
      const [, path] = /^\/\/ (\S+\.ts)$/.exec(first) ?? [];
      expect(path, 'a block of code begins with the name of its file').toBeDefined();
      expect(textOf(path!)).toContain(quoted);
    },
  );

  it('shows a valid answer', () => {
    const answers = blocks.filter(({ language }) => language === 'json').map(({ text }) => HomePage.safeParse(JSON.parse(text)));
    expect(answers.map(({ error }) => error)).toEqual([undefined]);
  });

  it('gives the deadlines and timeouts of the home page', () => {
    const source = textOf('apps/gateway/src/home/home.ts');
    expect(source).toContain('{ rows: 0.25, films: 0.45, cells: 0.8 }');
    const policies = textOf('libs/services/src/declaration/built-in-declarations.ts');
    for (const deadline of ['75 ms', '135 ms', '240 ms']) expect(guide).toContain(`| ${deadline} |`);
    for (const timeout of [120, 70]) expect(policies).toContain(`timeoutMs: ${timeout}`);
    expect(guide).toContain('(70 ms for rows, 120 ms for lookups)');
  });
});
