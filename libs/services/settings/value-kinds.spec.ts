import { expect, it } from 'vitest';
import { byteRate, duration, levels, percent, requestsPerSecond, type ValueKind } from './value-kinds.js';

const KINDS: Readonly<Record<string, ValueKind<any>>> = {
  duration: duration(100, 60_000),
  rate: requestsPerSecond(1_000),
  'data rate': byteRate,
  percent: percent(0, 100),
  levels: levels('ONE', 'QUORUM', 'ALL'),
};

it.each([
  ['duration', '1500ms', 1_500, '1500ms'],
  ['duration', '2000 ms', 2_000, '2s'],
  ['duration', '1.5s', 1_500, '1500ms'],
  ['duration', '1M', 60_000, '60s'],
  ['rate', '50', 50, '50'],
  ['rate', 'None', Infinity, 'none'],
  ['data rate', '50MB/s', 50_000_000, '50MB/s'],
  ['data rate', '0,5 MB', 500_000, '0.5MB/s'],
  ['data rate', 'None', Infinity, 'none'],
  ['percent', '5%', 0.05, '5%'],
  ['percent', '0,25 %', 0.0025, '0.25%'],
  ['percent', '100%', 1, '100%'],
  ['levels', 'QUORUM', { level: 'QUORUM' }, 'quorum'],
  ['levels', ' all,One ', { level: 'ALL', fallback: 'ONE' }, 'all, one'],
])('a %s is read from %j, and written as people write it', (kind, text, value, written) => {
  expect(KINDS[kind]!.read(text)).toEqual(value);
  expect(KINDS[kind]!.write(value)).toBe(written);
  expect(KINDS[kind]!.read(written)).toEqual(value);
});

it.each([
  ['data rate', ['', '50', '0MB/s', '50Mb/s', '10001MB/s', '-1MB/s', '1GB/s']],
  ['duration', ['', '1500', '99ms', '61s', '-1s', '1h', '1e3ms', 'fast', '2s 5']],
  ['rate', ['', '0', '1001', '1.5', '-3', '1e2', 'unlimited', '50/s']],
  ['percent', ['', '5', '101%', '-1%', '5%%', '0.001%', 'half']],
  ['levels', ['', 'any', 'quorum,', ',one', 'one, all, quorum', 'session', 'quorum one']],
])('a %s is nothing else', (kind, texts) => {
  expect(texts.map((text) => KINDS[kind]!.read(text))).toEqual(texts.map(() => undefined));
});
