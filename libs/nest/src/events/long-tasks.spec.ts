import { SimClock } from '@app/time';
import { expect, it } from 'vitest';
import { LongTasks } from './long-tasks.js';

it('gives each subscriber a turn of its own, in the order of their arrival, and none to those who left', () => {
  const clock = new SimClock();
  const turns = new LongTasks(clock);
  const done: string[] = [];
  const wait = (name: string) =>
    turns.next$().subscribe({ next: () => done.push(name), complete: () => done.push(`${name} ends`) });
  const [, b] = ['a', 'b', 'c'].map(wait);
  expect(done).toEqual([]);
  b!.unsubscribe();
  const atEachIteration: string[][] = [];
  while (clock.step(clock.monotonicMs() + 10)) {
    atEachIteration.push(done.splice(0));
    if (atEachIteration.length === 2) wait('d');
  }
  expect(atEachIteration).toEqual([
    ['a', 'a ends'],
    ['c', 'c ends'],
    ['d', 'd ends'],
  ]);
});

it('gives a turn to work that asks for one while it runs', () => {
  const clock = new SimClock();
  const turns = new LongTasks(clock);
  const done: string[] = [];
  turns.next$().subscribe(() => {
    turns.next$().subscribe(() => done.push('second'));
  });
  turns.next$().subscribe(() => done.push('first'));
  clock.advance(10);
  expect(done).toEqual(['first', 'second']);
});
