import { expect, it } from 'vitest';
import { followerLine, followerStatusOf } from './follower-status.js';

it('one node that has just started, or is cut off from a follower, does not decide its lag', () => {
  const reportOf = (lagMs: number) => ({
    store: { followers: [{ list: 'wishes', follower: 'sql', application: 'shop', lagMs }] },
  });
  const stores = new Map(Object.entries([...[90_000, 10, 2_500].map(reportOf), { store: {} }])) as never;
  expect(followerStatusOf({ stores, gateways: new Map() }).map(followerLine)).toEqual([
    'follower sql of list wishes in shop: 2.5 s behind',
  ]);
});

it('shows that any process has met a value that it cannot decode', () => {
  const lag = { list: 'wishes', follower: 'sql', application: null, lagMs: 900 };
  const reports = [{ followers: [{ ...lag, lagMs: 10, hasUnreadableValues: true }] }, { followers: [lag] }];
  expect(followerStatusOf({ stores: new Map(), gateways: new Map(Object.entries(reports)) as never }).map(followerLine)).toEqual([
    'follower sql of list wishes: 0.9 s behind; some values do not fit its schema',
  ]);
});

it('the slowest process decides the lag of a follower that scans', () => {
  const reportOf = (lagMs: number) => ({ followers: [{ list: 'wishes', follower: 'sql', application: null, lagMs }] });
  const gateways = new Map(Object.entries([10, 9_000, 20].map(reportOf))) as never;
  expect(followerStatusOf({ stores: new Map(), gateways }).map(followerLine)).toEqual([
    'follower sql of list wishes: 9.0 s behind',
  ]);
});
