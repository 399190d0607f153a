import { TriptychError } from '@app/contracts';
import { SimClock } from '@app/time';
import { Observable, Subject } from 'rxjs';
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

it('work fails instead of beginning if slow work has used up most of its time, and later work still begins', () => {
  const clock = new SimClock();
  const queue = new KeyedQueue(clock);
  const heard: string[] = [];
  const late = () => new TriptychError('STORE_READ_TIMEOUT', 'late');
  const take = (label: string, timeoutMs: number) =>
    queue
      .take('ann', timeoutMs, late, () => new Observable((work) => clock.after(300, () => work.complete())))
      .subscribe({ complete: () => heard.push(label), error: () => heard.push(`${label} is late`) });
  for (const label of ['first', 'second', 'third', 'fourth']) take(label, 1_000);
  take('patient', 2_000);
  clock.advance(600);
  expect(heard).toEqual(['first', 'second', 'third is late', 'fourth is late']);
  clock.advance(300);
  expect([heard.at(-1), clock.pending]).toEqual(['patient', 0]);
});
