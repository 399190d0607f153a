import { expect, it } from 'vitest';
import { FOLLOWER_PARTS, type JournalPartReply } from '@app/contracts';
import { SeededRandom, SimClock } from '@app/time';
import { ChangeJournals, PART_ENTRIES_MAX } from './change-journals.js';

function journalOfWishes() {
  const clock = new SimClock();
  const journals = new ChangeJournals(null as never, clock, new SeededRandom(1));
  const read = (after: JournalPartReply[] = [], suffix = ':wishes') => {
    const parts = Array.from({ length: FOLLOWER_PARTS }, (_, part) => ({ part, cursor: after[part]?.cursor }));
    return journals.read({ table: 'user-sets', suffix, follower: 'mirror', parts }, 'shop');
  };
  return { clock, journals, read, start: read(), change: () => journals.changed({ table: 'user-sets', row: 'ann:wishes' }) };
}

it('a journal reports a gap exactly when it has overwritten an unread entry', () => {
  const { read, start, change } = journalOfWishes();
  for (let count = 0; count < PART_ENTRIES_MAX; count++) change();
  expect(read(start).filter(({ more }) => more)).toMatchObject([{ hasGap: false, changed: ['ann:wishes'] }]);
  change();
  expect(read(start).filter(({ hasGap }) => hasGap)).toHaveLength(1);
});

it('the lag of a stopped follower grows until its journal is dropped', () => {
  const { clock, journals, read, start } = journalOfWishes();
  clock.advance(3_600_000);
  expect(journals.lags()).toEqual([{ list: 'wishes', follower: 'mirror', application: 'shop', lagMs: 3_600_000 }]);
  clock.advance(6 * 3_600_000);
  expect(journals.lags()).toEqual([]);
  expect(read(start)[0]!.hasGap).toBe(true);
});

it('a node keeps a limited number of journals', () => {
  const { read } = journalOfWishes();
  for (let count = 1; count < 256; count++) read([], `:list-${count}`);
  expect(() => read([], ':more')).toThrow('at most 256 lists');
});
