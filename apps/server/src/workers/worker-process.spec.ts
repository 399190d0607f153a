/** Supervises fake processes in virtual time. */
import type { ChildProcess } from 'node:child_process';
import { EventEmitter } from 'node:events';
import { pino } from 'pino';
import { describe, expect, it } from 'vitest';
import type { WorkerMessage } from '@app/runtime';
import { SimClock } from '@app/time';
import { WorkerProcess } from './worker-process.js';

class Child extends EventEmitter {
  readonly pid = 7;
  responds = false;
  killedBy: string | undefined;

  send(message: WorkerMessage): void {
    if (this.responds && message.type === 'ask') this.emit('message', { type: 'reply', id: message.id, text: null });
  }

  kill(signal: string): void {
    this.killedBy = signal;
    this.emit('close', null, signal);
  }
}

function supervised(ticksIfAsleep: () => number | null, mayStart = true, { coreShare = 0, hasStandIn = true } = {}) {
  const clock = new SimClock();
  const children: Child[] = [];
  const hungAtExit: boolean[] = [];
  const owner = {
    log: pino({ level: 'silent' }),
    program: 'worker',
    parametersFor: () => ({ count: 2, listensWhenReady: true }),
    mayStart: () => mayStart,
    onListening: () => {},
    onReadiness: () => {},
    hasStandIn: () => hasStandIn,
    onUsage: () => {},
    onExit: ({ hasHung }: WorkerProcess) => hungAtExit.push(hasHung) > 0,
  };
  const fork = (): ChildProcess => (children[children.length] = new Child()) as unknown as ChildProcess;
  const mainThreadMs = (): number => coreShare * clock.monotonicMs();
  const worker = new WorkerProcess(2, { application: undefined }, owner, { clock, fork, ticksIfAsleep, mainThreadMs });
  const pass = async (seconds: number): Promise<void> => {
    for (let second = 0; second < seconds; second++) {
      clock.advance(1_000);
      await Promise.resolve();
    }
  };
  return { worker, child: children[0]!, children, hungAtExit, pass };
}

describe('a worker that does not listen yet', () => {
  it('is restarted after ten minutes in which it has neither responded nor worked', async () => {
    const { worker, child, children, hungAtExit, pass } = supervised(() => 5);
    await pass(590);
    expect(child.killedBy).toBeUndefined();
    await pass(60);
    expect(children.map(({ killedBy }) => killedBy)).toEqual(['SIGKILL', undefined]);
    expect([hungAtExit, worker.hasHung]).toEqual([[true], false]);
  });

  let checks = 0;
  it.each([
    ['responds while it waits for its cluster', true, () => 5],
    ['is running, or waits for a core or a disk', false, () => null],
    ['uses a little CPU time every few minutes', false, () => Math.floor(checks++ / 400)],
  ])('is not killed if it %s', async (_, responds, ticks) => {
    const { child, pass } = supervised(ticks);
    child.responds = responds;
    await pass(3_600);
    expect(child.killedBy).toBeUndefined();
  });
});

it('a worker that listens is killed after a minute without a response, even if it is running', async () => {
  const { child, pass } = supervised(() => null);
  await pass(300);
  child.emit('message', { type: 'listening' });
  await pass(55);
  expect(child.killedBy).toBeUndefined();
  await pass(15);
  expect(child.killedBy).toBe('SIGKILL');
});

it('a worker that listens is restarted within 3 seconds if it is frozen', async () => {
  const { worker, child, children, pass } = supervised(() => 5);
  child.responds = true;
  child.emit('message', { type: 'listening' });
  await pass(300);
  child.responds = false;
  await pass(2);
  expect(child.killedBy).toBeUndefined();
  await pass(1);
  expect(child.killedBy).toBe('SIGKILL');
  await pass(1);
  expect([children.length, worker.restartCount]).toEqual([2, 1]);
});

it.each([
  ['within 3 seconds', { coreShare: 1 }, 3],
  ['later if it gets only part of a core', { coreShare: 0.2 }, 10],
  ['only after a minute if no other worker can take its connections', { coreShare: 1, hasStandIn: false }, 61],
])('a worker in a busy loop is killed %s', async (_, machine, seconds) => {
  const { child, pass } = supervised(() => null, true, machine);
  child.responds = true;
  child.emit('message', { type: 'listening' });
  await pass(300);
  child.responds = false;
  await pass(seconds - 1);
  expect(child.killedBy).toBeUndefined();
  await pass(1);
  expect(child.killedBy).toBe('SIGKILL');
});

it('a worker whose responses are slow is not killed', async () => {
  const { child, pass } = supervised(() => null);
  child.emit('message', { type: 'listening' });
  for (let i = 0; i < 20; i++) {
    await pass(10);
    child.emit('message', { type: 'reply', id: 0, text: null });
  }
  expect(child.killedBy).toBeUndefined();
});

it('a worker is not restarted if its owner objects', async () => {
  const { child, children, pass } = supervised(() => null, false);
  child.kill('SIGKILL');
  await pass(60);
  expect(children).toHaveLength(1);
});
