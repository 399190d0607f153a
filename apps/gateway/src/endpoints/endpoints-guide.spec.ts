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

describe('docs/extend/endpoints.md', () => {
  it('has only code that is tested', () => {
    const [first, services, experiment, ...others] = blocks.filter(({ language }) => language === 'ts').map(({ text }) => text);
    // install.long-spec.ts runs the first block, and nest-conventions.long-spec.ts runs the blocks that name a file.
    expect(first).toContain('export const nextFilm');
    expect(services).toMatch(/^\/\/ trailers\.ts\n/);
    expect(textOf('apps/gateway/src/endpoints/experiment.spec.ts')).toContain(experiment!.replace(/^(?=.)/gm, '  '));
    expect(others).toEqual([]);
  });

  it('shows a valid answer', () => {
    const answers = blocks.filter(({ language }) => language === 'json').map(({ text }) => HomePage.safeParse(JSON.parse(text)));
    expect(answers.map(({ error }) => error)).toEqual([undefined]);
  });

  it('gives the deadlines and timeouts of the home page', () => {
    const source = textOf('apps/gateway/src/home/home.controller.ts');
    expect(source).toContain('{ rows: 0.25, films: 0.45, cells: 0.8 }');
    for (const deadline of ['75 ms', '135 ms', '240 ms']) expect(guide).toContain(`| ${deadline} |`);
    for (const timeout of [120, 70]) expect(source).toContain(`timeoutMs: ${timeout}`);
    expect(guide).toContain('(70 ms for rows, 120 ms for lookups)');
  });
});
