/**
 * Starts the load generator processes, and presents them as one. Each process owns a share of the users, and all of them read the
 * same clock, so their records can simply be joined.
 */
import { fork } from 'node:child_process';
import path from 'node:path';
import { CommandError } from '@app/terminal';
import { FillFailed, type FromGenerator, type GeneratorCalls, type ToGenerator } from './load/generator-calls.js';
import { joinRuns } from './load/join-runs.js';
import { type LiveBatch, type LiveFigures, liveFiguresOf } from './load/live-figures.js';
import type { Access } from './load/node-http.js';
import { machineClock } from './load/machine-clock.js';

export interface GeneratorProcess extends GeneratorCalls {
  onLive(listener: (figures: readonly LiveFigures[]) => void): void;
  readonly end: () => void;
}

/** `prepare` starts as many processes as its plan asks for. */
export function startGenerator(build: string, access: Access): GeneratorProcess {
  let children: readonly Child[] = [];
  let onLive: (figures: readonly LiveFigures[]) => void = () => {};
  let batches: (readonly LiveBatch[])[] = [];
  const onBatch = (batch: readonly LiveBatch[]): void => {
    if (batches.push(batch) < children.length) return;
    onLive(liveFiguresOf(batches.flat()));
    batches = [];
  };
  const all = <Name extends keyof GeneratorCalls>(name: Name, argumentOf: (index: number) => unknown = () => undefined) =>
    Promise.all(children.map((child, index) => child.call<Awaited<ReturnType<GeneratorCalls[Name]>>>(name, argumentOf(index))));
  const end = (): void => children.forEach((child) => child.end());
  return {
    prepare: async (plan) => {
      end();
      children = Array.from({ length: plan.generators ?? 1 }, () => forkGenerator(build, access, onBatch));
      const filled = await all('prepare', (generatorIndex) => ({ ...plan, generatorIndex }));
      return { lists: sumOf(filled, 'lists'), films: sumOf(filled, 'films') };
    },
    peak: async (options) => ({ perSecond: sumOf(await all('peak', () => options), 'perSecond') }),
    run: async (startMs = machineClock.monotonicMs()) => joinRuns(await all('run', () => startMs)),
    stop: async () => {
      await all('stop');
    },
    omitZones: async (zones) => {
      await all('omitZones', () => zones);
    },
    readLists: async (level) => (await all('readLists', () => level)).flat(),
    sweep: async (gateway) => {
      await all('sweep', () => gateway);
    },
    history: async () => (await all('history')).flat(),
    checks: async () => {
      const parts = await all('checks');
      return {
        findings: parts.flatMap(({ findings }) => findings),
        valuesChecked: sumOf(parts, 'valuesChecked'),
        hasVariedValues: parts.some(({ hasVariedValues }) => hasVariedValues),
        routeWrites: parts.flatMap(({ routeWrites }) => routeWrites),
      };
    },
    onLive: (listener) => (onLive = listener),
    end,
  };
}

const sumOf = <Key extends string>(parts: readonly Readonly<Record<Key, number>>[], key: Key): number =>
  parts.reduce((sum, part) => sum + part[key], 0);

interface Child {
  call<T>(name: keyof GeneratorCalls, argument: unknown): Promise<T>;
  end(): void;
}

function forkGenerator(build: string, { token, ca }: Access, onBatch: (batch: readonly LiveBatch[]) => void): Child {
  const child = fork(path.join(build, 'apps/drill/generator.js'), {
    env: { ...process.env, TRIPTYCH_TOKEN: token, DRILL_CA: ca },
    serialization: 'advanced',
    detached: true,
    execArgv: ['--max-old-space-size=2048'],
  });
  const pending = new Map<number, { resolve: (answer: unknown) => void; reject: (error: Error) => void }>();
  let lastCall = 0;
  child.on('message', (message: FromGenerator) => {
    if ('live' in message) return onBatch(message.live);
    const waiting = pending.get(message.call);
    pending.delete(message.call);
    if (!('error' in message)) return waiting?.resolve(message.answer);
    const Failure = message.reasonCode === 'fill-failed' ? FillFailed : message.isExpected ? CommandError : Error;
    waiting?.reject(new Failure(message.error));
  });
  child.on('exit', (code, signal) => {
    for (const { reject } of pending.values()) reject(new Error(`the load generator exited: ${signal ?? `code ${code}`}`));
    pending.clear();
  });
  return {
    call: <T>(name: keyof GeneratorCalls, argument: unknown) =>
      new Promise<T>((resolve, reject) => {
        const number = ++lastCall;
        pending.set(number, { resolve: resolve as (answer: unknown) => void, reject });
        child.send({ call: number, name, argument } satisfies ToGenerator, (error) => error && reject(error));
      }),
    end: () => void child.kill('SIGKILL'),
  };
}
