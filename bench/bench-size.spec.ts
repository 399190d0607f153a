import { expect, it } from 'vitest';
import { benchOptions } from './bench-size.js';

it('--write is refused unless parts run at their full size, and load beside all others', () => {
  expect(benchOptions(['--write', '--json', 'file'])).toMatchObject({ write: true, json: 'file', only: null });
  expect(benchOptions(['--write', '--only', 'disk,tls'])).toMatchObject({ write: true, only: ['disk', 'tls'] });
  for (const less of [['--small'], ['--many-users', '10']]) {
    expect(() => benchOptions(['--write', ...less])).toThrow(`--write requires a full-size run: omit ${less[0]}`);
  }
  expect(() => benchOptions(['--write', '--only', 'disk,load'])).toThrow(
    '--write can replace the results of load only in a complete run: omit --only',
  );
});
