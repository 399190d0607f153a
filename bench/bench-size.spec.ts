import { expect, it } from 'vitest';
import { benchOptions } from './bench-size.js';

it('--write is refused unless parts run at their full size', () => {
  expect(benchOptions(['--write', '--json', 'file'])).toMatchObject({ write: true, json: 'file', only: null });
  expect(benchOptions(['--write', '--only', 'disk,home'])).toMatchObject({ write: true, only: ['disk', 'home'] });
  for (const less of [['--small'], ['--users', '10']]) {
    expect(() => benchOptions(['--write', ...less])).toThrow(`--write requires a full-size run: omit ${less[0]}`);
  }
});
