import { describe, expect, it } from 'vitest';
import type { WatermarkSample } from './arrivals.js';
import type { Operation } from './history.js';
import { checkRegionHistory, type Unlink } from './region-rules.js';
import { each, read, write } from './testing/histories.js';

const [us, eu] = [{ regions: ['us'] }, { regions: ['eu'] }];
const everywhere = { level: 'EACH_QUORUM' } as const;
const euHasUs = (atMs: number, watermarkMs: number) => ({ region: 'eu', from: 'us', atMs, watermarkMs });
const usHasEu = (atMs: number, watermarkMs: number) => ({ region: 'us', from: 'eu', atMs, watermarkMs });
const broken = (history: Operation[], watermarks: WatermarkSample[] = [], unlinks: Unlink[] = []) => [
  ...new Set(checkRegionHistory(history, watermarks, unlinks).map(({ rule }) => rule)),
];

describe('a history with several regions', () => {
  it('requires an add in its own region at once', () => {
    expect(broken([write('add', 0, 1, us), read(2, 3, [], us)])).toEqual(['add-lost']);
  });

  it('requires an add in another region only once the watermark covers it', () => {
    const history = [write('add', 0, 1, us), read(10, 11, [], eu)];
    expect(broken(history)).toEqual([]);
    expect(broken(history, [euHasUs(5, 0.5), euHasUs(12, 5), usHasEu(5, 4)])).toEqual([]);
    expect(broken(history, [euHasUs(5, 2)])).toEqual(['add-lost']);
  });

  it('does not let an older remove that arrives late undo a newer add', () => {
    const history = [write('add', 0, 1, us), write('remove', 2, 3, us), write('add', 4, 5, eu), read(6, 7, [], eu)];
    expect(broken(history)).toEqual(['add-lost']);
  });

  it('lets an add survive a remove in a region that it had not reached', () => {
    const history = [write('add', 0, 1, us), write('remove', 6, 7, eu), read(20, 21, ['x'], us)];
    expect(broken(history, [euHasUs(15, 10), usHasEu(15, 10)])).toEqual([]);
    expect(broken(history, [euHasUs(5, 2), usHasEu(15, 10)])).toEqual(['removed-came-back']);
  });

  it('binds every region to an EACH_QUORUM write, and an EACH_QUORUM read to every region', () => {
    expect(broken([write('add', 0, 1, { ...us, ...everywhere }), read(2, 3, [], eu)])).toEqual(['add-lost']);
    expect(broken([write('add', 0, 1, us), read(2, 3, [], { ...eu, ...everywhere })])).toEqual(['add-lost']);
    const removed = [write('add', 0, 1, us), write('remove', 2, 3, { ...eu, ...everywhere }), read(4, 5, ['x'], us)];
    expect(broken(removed)).toEqual(['removed-came-back']);
  });

  describe('after a region is unlinked', () => {
    const euDropsUs = { region: 'eu', from: 'us', atMs: 8 };
    const emptyRead = read(10, 11, [], { ...eu, ...everywhere });
    const added = write('add', 0, 1, us);

    it('lets an EACH_QUORUM read miss its unreplicated adds and removes', () => {
      expect(broken([added, emptyRead], [], [euDropsUs])).toEqual([]);
      const removed = [added, write('remove', 2, 3, us), read(10, 11, ['x'], { ...eu, ...everywhere })];
      expect(broken(removed)).toEqual(['removed-came-back']);
      expect(broken(removed, [], [euDropsUs])).toEqual([]);
    });

    it('still requires the writes that had replicated', () => {
      expect(broken([added, emptyRead], [euHasUs(5, 2)], [euDropsUs])).toEqual(['add-lost']);
      expect(broken([write('add', 0, 1, { ...us, ...everywhere }), emptyRead], [], [euDropsUs])).toEqual(['add-lost']);
    });

    it.each([{ atMs: 12 }, { region: 'asia' }, { from: 'asia' }])('still reports the lost add if the unlink has %o', (other) => {
      expect(broken([added, emptyRead], [], [{ ...euDropsUs, ...other }])).toEqual(['add-lost']);
    });
  });

  it('counts a remove that was retried in another region as made in both', () => {
    const history = [write('add', 0, 1, us), write('remove', 6, 7, { regions: ['us', 'eu'] }), read(20, 21, ['x'], eu)];
    expect(broken(history, [euHasUs(5, 2)])).toEqual([]);
    expect(broken(history, [euHasUs(5, 2), euHasUs(15, 10)])).toEqual(['removed-came-back']);
  });

  it('requires a session to see its own writes in any region', () => {
    expect(broken(each({ keptToken: true }, write('add', 0, 1, us), read(2, 3, [], eu)))).toEqual(['own-write-unseen']);
  });

  it('requires monotonic reads within a region', () => {
    expect(broken([write('add', 0, 1, us), read(2, 3, ['x'], eu), read(4, 5, [], eu)])).toEqual(['read-went-back']);
  });
});
