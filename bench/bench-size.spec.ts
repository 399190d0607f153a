import { expect, it } from 'vitest';
import { benchOptions } from './bench-size.js';

it('--write is refused unless parts run at their full size, and load beside all others', () => {
  expect(benchOptions(['--write', '--json', 'file'])).toMatchObject({ write: true, json: 'file', only: null });
  expect(benchOptions(['--write', '--only', 'disk,tls'])).toMatchObject({ write: true, only: ['disk', 'tls'] });
  for (const less of [['--small'], ['--many-users', '10']]) {
    expect(() => benchOptions(['--write', ...less])).toThrow(`--write needs parts at full size: omit ${less[0]}`);
  }
  expect(() => benchOptions(['--write', '--only', 'disk,load'])).toThrow(
    '--write needs all parts to replace the figures of load: omit --only',
  );
});
