/** Starts the load generator process, and exposes its calls as promises and its live measurements as a callback. */
import { fork } from 'node:child_process';
import path from 'node:path';
import type { FromGenerator, GeneratorCalls, ToGenerator } from './load/generator-calls.js';
import type { LiveFigures } from './load/live-figures.js';

export interface GeneratorProcess extends GeneratorCalls {
  onLive(listener: (figures: readonly LiveFigures[]) => void): void;
  readonly end: () => void;
}

/** @param token a service token, if the gateways require one */
export function startGenerator(build: string, token: string | undefined): GeneratorProcess {
  const child = fork(path.join(build, 'apps/drill/generator.js'), {
    env: { ...process.env, TRIPTYCH_TOKEN: token },
    serialization: 'advanced',
    detached: true,
    execArgv: ['--max-old-space-size=2048'],
  });
  const pending = new Map<number, { resolve: (answer: unknown) => void; reject: (error: Error) => void }>();
  let lastCall = 0;
  let onLive: (figures: readonly LiveFigures[]) => void = () => {};
  child.on('message', (message: FromGenerator) => {
    if ('live' in message) return onLive(message.live);
    const { resolve, reject } = pending.get(message.call)!;
    pending.delete(message.call);
    if ('error' in message) reject(new Error(message.error));
    else resolve(message.answer);
  });
  child.on('exit', (code, signal) => {
    for (const { reject } of pending.values()) reject(new Error(`the load generator exited: ${signal ?? `code ${code}`}`));
    pending.clear();
  });
  const call = <T>(name: keyof GeneratorCalls, argument?: unknown): Promise<T> =>
    new Promise<T>((resolve, reject) => {
      const number = ++lastCall;
      pending.set(number, { resolve: resolve as (answer: unknown) => void, reject });
      child.send({ call: number, name, argument } satisfies ToGenerator);
    });
  return {
    prepare: (plan) => call('prepare', plan),
    peak: (options) => call('peak', options),
    run: () => call('run'),
    readLists: (level) => call('readLists', level),
    history: () => call('history'),
    onLive: (listener) => (onLive = listener),
    end: () => void child.kill('SIGKILL'),
  };
}
