import { SimClock } from '@app/time';
import { expect, it } from 'vitest';
import { Backlog } from './round-robin-backlog.js';

function backlogOf(requests: number) {
  const clock = new SimClock();
  const backlog = new Backlog(clock);
  return { clock, backlog, pending: Array.from({ length: requests }, () => backlog.add()) };
}

it('a backlog is full while many requests are pending and responses are slow', () => {
  const { clock, backlog, pending } = backlogOf(100);
  clock.advance(400);
  pending.pop()!('response');
  expect(backlog.isFull).toBe(true);
  backlog.add()('response');
  expect(backlog.isFull).toBe(false);
});

it('a burst, a few slow requests and a paused gateway do not fill it', () => {
  const burst = backlogOf(1_000);
  burst.pending.pop()!('response');
  const few = backlogOf(10);
  few.clock.advance(400);
  few.pending.pop()!('response');
  const paused = backlogOf(100);
  paused.clock.advance(400);
  paused.pending.pop()!('response');
  paused.clock.advance(5_000);
  paused.pending.pop()!('failure');
  expect([burst, few, paused].map(({ backlog }) => backlog.isFull)).toEqual([false, false, false]);
});

it('a request that fails after its response began is settled once', () => {
  const { clock, backlog, pending } = backlogOf(33);
  clock.advance(400);
  pending[0]!('response');
  pending[0]!('failure');
  expect(backlog.isFull).toBe(true);
});
