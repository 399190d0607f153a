import { TriptychError } from '@app/contracts';
import { SimClock } from '@app/time';
import { Subject } from 'rxjs';
import { expect, it } from 'vitest';
import { KeyedQueue } from './keyed-queue.js';

it('work of one name takes turns, and whoever leaves or waits too long passes its turn on', () => {
  const clock = new SimClock();
  const turns = new KeyedQueue(clock);
  const heard: string[] = [];
  const begin = (name: string, label: string, timeoutMs: number) => {
    const work$ = new Subject<never>();
    const take$ = turns.take(
      name,
      timeoutMs,
      () => new TriptychError('STORE_READ_TIMEOUT', 'late'),
      () => (heard.push(label), work$),
    );
    return { work$, subscription: take$.subscribe({ error: () => heard.push(`${label} is late`) }) };
  };
  const first = begin('ann', 'first', 100);
  const second = begin('ann', 'second', 1_000);
  begin('ann', 'third', 300);
  begin('ann', 'fourth', 1_000);
  begin('bob', 'other', 100);
  expect(heard).toEqual(['first', 'other']);
  clock.advance(200);
  first.work$.complete();
  clock.advance(200);
  second.subscription.unsubscribe();
  expect(heard).toEqual(['first', 'other', 'second', 'third is late', 'fourth']);
  expect(clock.pending).toBe(0);
});
