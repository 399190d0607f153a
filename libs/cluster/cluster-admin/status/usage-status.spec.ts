import { expect, it } from 'vitest';
import type { StoreUsage } from '@app/store';
import type { Survey } from './survey.js';
import { usageLines, usageStatusOf } from './usage-status.js';

const surveyOf = (...usages: (StoreUsage | undefined)[]): Survey =>
  ({
    stores: new Map(usages.map((usage, node) => [`a${node}`, { usage }])),
    record: { credentials: [{ application: 'shop', write: ['wishes', 'shelf'] }] },
  }) as unknown as Survey;

const COUNTS = { calls: 100, callsPerSecond: 2.5, delayed: 0, rejected: 0, watches: 0 };
const REPORT: StoreUsage = {
  calls: [
    { ...COUNTS, application: 'shop', list: 'wishes', delayed: 4, watches: 1 },
    { ...COUNTS, application: null, list: 'wishes' },
  ],
  listBytes: { wishes: 1e6, shelf: 2e5, dropped: 0 },
  ringShare: 0.5,
  applications: [{ name: 'shop', bytes: 12e5, maxBytes: 2e9 }],
};

it('adds up the calls of all nodes, and scales the sizes of those that have measured theirs', () => {
  expect(usageLines(usageStatusOf(surveyOf(REPORT, { ...REPORT, listBytes: null }, undefined))!)).toEqual([
    'usage of application shop: 2.4 MB of 2 GB, 5 calls/s, 2 listeners, 200 calls in total (8 delayed, 0 rejected)',
    'usage of list shelf: 400 kB, 0 calls/s, 0 calls in total',
    'usage of list wishes: 2 MB, 10 calls/s, 2 listeners, 400 calls in total (8 delayed, 0 rejected)',
  ]);
});

it('counts the empty rows, even of a list without items, from the nodes that report them', () => {
  const lines = usageLines(usageStatusOf(surveyOf({ ...REPORT, emptyRows: { dropped: 100_000 } }, REPORT))!);
  expect(lines).toContain('usage of list dropped: 0 kB, 0 calls/s, 0 calls in total, 200000 empty rows');
});

it('does not guess', () => {
  expect(usageStatusOf(surveyOf(undefined))).toBeNull();
  expect(usageLines(usageStatusOf(surveyOf({ ...REPORT, listBytes: null }))!)[1]).toContain('wishes: unknown size');
});
