import type { ClusterAgent } from '@app/cluster-agent';
import type { StoreConfiguration } from '@app/environment';
import { createLogger } from '@app/logging';
import { SimClock } from '@app/time';
import { expect, it } from 'vitest';
import { LogLevel } from './log-level.js';

it('a store node and its child loggers follow the newest log-level, and return to their own level when it is unset', async () => {
  const clock = new SimClock();
  const responses: Record<string, object | null> = { current: null, behind: null, down: null };
  const agent = {
    clock,
    processes: () => Object.keys(responses).map((name) => ({ name, role: 'gateway', address: {} })),
    call: async (name: string) => responses[name] ?? Promise.reject(new Error('unreachable')),
  } as unknown as ClusterAgent;
  const log = createLogger({ role: 'store' }, 'warn', { write() {} });
  const child = log.child({ traceId: 't' });
  new LogLevel({ configuration: { logLevel: 'warn' } as StoreConfiguration, log }, agent).onModuleInit();
  const afterAskingAll = async (): Promise<boolean[]> => {
    for (const _ of Object.keys(responses)) {
      clock.advance(5_000);
      await new Promise((resolve) => setImmediate(resolve));
    }
    return [child.isLevelEnabled('debug'), child.isLevelEnabled('info')];
  };

  responses['current'] = { version: 2, settings: [{ name: 'log-level', value: 'debug', from: 'changed' }] };
  responses['behind'] = { version: 1, settings: [{ name: 'log-level', value: 'error', from: 'changed' }] };
  expect(await afterAskingAll()).toEqual([true, true]);
  responses['current'] = { version: 3, settings: [{ name: 'log-level', value: 'info', from: 'default' }] };
  expect(await afterAskingAll()).toEqual([false, false]);
  expect(log.level).toBe('warn');
});
