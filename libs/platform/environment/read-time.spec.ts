import { afterEach, expect, it, vi } from 'vitest';
import { readTime } from './index.js';

afterEach(() => vi.unstubAllEnvs());

it.each([
  '2026-03-14T10:03:15Z',
  '2026-03-14t10:03:15z',
  '2026-03-14 10:03:15+00',
  '2026-03-14 10:03:15+0000',
  '2026-03-14 10:03:15 UTC',
  '2026-03-14 10:03:15UTC',
  '2026-03-14 10:03:15 GMT',
  '2026-03-14 11:03:15 +0100',
  '2026-03-14T15:33:15+05:30',
  '2026-03-14 02:03:15-08',
  '2026-03-14 11:03:15 +0100 CET',
  '2026-03-14 10:03:15.000000+00',
  '2026-03-14T10:03:15,000000000+00:00',
  ' 2026-03-14T10:03:15Z\n',
])('reads %j as databases, logs and `date` print it', (text) => {
  expect(readTime(text)).toBe(Date.UTC(2026, 2, 14, 10, 3, 15));
});

it('reads fractions, times without seconds, leap days and the end of a day', () => {
  expect(readTime('2024-02-29T10:03:15.25Z')).toBe(Date.UTC(2024, 1, 29, 10, 3, 15, 250));
  expect(readTime('2026-03-14T10:03Z')).toBe(Date.UTC(2026, 2, 14, 10, 3));
  expect(readTime('2026-03-31T24:00:00Z')).toBe(Date.UTC(2026, 3, 1));
});

it.each([
  '2027-02-30T10:00:00Z',
  '2027-02-29T10:00:00Z',
  '2026-04-31 10:00',
  '2026-13-01T10:00:00Z',
  '2026-03-00T10:00:00Z',
  '2026-03-14T24:00:01Z',
  '2026-03-14T10:60:00Z',
  '2026-03-14T10:00:60Z',
  '2026-03-14T10:00:00+24',
  '2026-03-14T10:00:00+01:60',
  '2026-03-14 10:00:00 CET',
  '2026-03-14 10:00:00+1',
  '2026-03-14',
  'yesterday',
  '',
])('rejects %j', (text) => {
  expect(readTime(text)).toBeUndefined();
});

it('reads a time without a zone as local time, and rejects one that the change to summer time skips', () => {
  vi.stubEnv('TZ', 'Europe/Berlin');
  expect(readTime('2026-03-29 01:30')).toBe(Date.UTC(2026, 2, 29, 0, 30));
  expect(readTime('2026-03-29 02:30')).toBeUndefined();
});
