import { expect, it } from 'vitest';
import { FOLLOWER_PARTS, type JournalPartReply } from '@app/contracts';
import { SeededRandom, SimClock } from '@app/time';
import { Begun } from '../../testing/operations.js';
import { ChangeJournals } from './change-journals.js';

function journalOfWishes() {
  const clock = new SimClock();
  const journals = new ChangeJournals(null as never, clock, new SeededRandom(1));
  const read = (after: JournalPartReply[] = [], suffix = ':wishes', application = 'shop', follower = 'mirror') => {
    const parts = Array.from({ length: FOLLOWER_PARTS }, (_, part) => ({ part, cursor: after[part]?.cursor }));
    return new Begun(journals.read({ table: 'user-sets', suffix, follower, parts }, application)).result;
  };
  return { clock, journals, read, start: read(), change: (row: string) => journals.changed({ table: 'user-sets', row }) };
}

it('all journals share 16 MB, and only the busiest lose entries, which is a gap', () => {
  const { read, start, change } = journalOfWishes();
  const busy = [':a', ':b'].map((suffix) => ({ suffix, pages: read([], suffix) }));
  const fill = (count: number): void => {
    for (const { suffix } of busy) for (let at = 0; at < count; at++) change('x'.repeat(990) + suffix);
  };
  const gaps = () => busy.flatMap(({ suffix, pages }) => read(pages, suffix)).filter(({ hasGap }) => hasGap);
  change('ann:wishes');
  fill(8_000);
  expect(gaps()).toEqual([]);
  fill(2_000);
  expect(gaps()).toHaveLength(2);
  expect(read(start).flatMap(({ changed }) => changed)).toEqual(['ann:wishes']);
  const end = read([], ':a');
  change(`${'x'.repeat(990)}:a`);
  expect(read(end, ':a').flatMap(({ changed }) => changed)).toHaveLength(1);
});

it('the lag of a stopped follower grows until its journal is dropped', () => {
  const { clock, journals, read, start } = journalOfWishes();
  clock.advance(3_600_000);
  expect(journals.lags()).toMatchObject([{ list: 'wishes', follower: 'mirror', application: 'shop', lagMs: 3_600_000 }]);
  clock.advance(6 * 3_600_000);
  expect(journals.lags()).toEqual([]);
  expect(read(start)[0]!.hasGap).toBe(true);
});

it('an application that reaches its limits does not affect another', () => {
  const { journals, read } = journalOfWishes();
  for (let count = 1; count < 256; count++) read([], `:list-${count}`);
  expect(() => read([], ':more')).toThrow('at most 256 lists');
  for (let count = 0; count < 40; count++) read([], ':wishes', 'shop', `name-${count}`);
  for (const suffix of [':more', ':wishes']) read([], suffix, 'search');
  expect(journals.lags().filter(({ list }) => list === 'wishes')).toHaveLength(33);
});
