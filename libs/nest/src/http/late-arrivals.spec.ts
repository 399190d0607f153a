import { EventEmitter } from 'node:events';
import { NEVER } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { WRITE_BUDGET } from '@app/contracts';
import { SimClock } from '@app/time';
import type { Exchange } from '../request/exchange.js';
import { LateArrivals } from './late-arrivals.js';

/** A gateway that never reaches a quorum, with one connection that has been silent since before the partition. */
function partitioned(event: 'connection' | 'session', connection: object) {
  const sim = new SimClock();
  let resumesAtMs = 0;
  const after = (delayMs: number, task: () => void) =>
    sim.after(delayMs, () => (sim.monotonicMs() < resumesAtMs ? sim.after(resumesAtMs - sim.monotonicMs(), task) : task()));
  const clock = { ...sim.at(() => 0), after };
  const arrivals = new LateArrivals(clock, { store: { get: () => NEVER } } as never, { name: 'gateway' } as never);
  const server = new EventEmitter();
  arrivals.follow(server as never);
  server.emit('listening');
  server.emit(event, connection);
  sim.advance(3_000);
  const raw = event === 'session' ? { stream: { session: connection } } : { socket: connection };
  return {
    sim,
    pauseMachine: (forMs: number) => {
      resumesAtMs = sim.monotonicMs() + forMs;
      sim.advance(forMs);
    },
    write: () => {
      const begin = vi.fn<() => void>();
      expect(arrivals.hold({ raw, hasLateHeaders: false } as Exchange, begin)).toBe(true);
      return begin;
    },
  };
}

it.each([70, 140, 600])('a pause of the machine of %i ms does not use up the time for a disconnect', (pauseMs) => {
  const { sim, pauseMachine, write } = partitioned('connection', {});
  const begin = write();
  pauseMachine(pauseMs);
  // Only now does the kernel acknowledge the request, and the FIN follows a round trip later.
  sim.advance(40 + 75);
  expect(begin).not.toHaveBeenCalled();
  sim.advance(WRITE_BUDGET.holdMs - 115);
  expect(begin).toHaveBeenCalledOnce();
});

it('an HTTP/2 write does not rely on a PING from before the partition, whose response can precede its cancellation', async () => {
  const pings: (() => void)[] = [];
  const { sim, write } = partitioned('session', { ping: (responded: () => void) => pings.push(responded) });
  const respond = async () => {
    await new Promise(setImmediate);
    expect(pings).toHaveLength(1);
    pings.pop()!();
    await new Promise(setImmediate);
  };
  const beginFirst = write();
  sim.advance(3_000);
  const beginSecond = write();
  await respond();
  expect(beginFirst).toHaveBeenCalledOnce();
  expect(beginSecond).not.toHaveBeenCalled();
  await respond();
  expect(beginSecond).toHaveBeenCalledOnce();
});
