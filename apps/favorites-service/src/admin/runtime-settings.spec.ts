import type { StoreAgent } from '@app/cluster-agent';
import type { StoreConfiguration } from '@app/environment';
import { MemoryListStore } from '@app/list-store/testing';
import { createLogger } from '@app/logging';
import { changeSettings, followSettings, LiveSettings } from '@app/settings';
import type { StoreNode } from '@app/store';
import type { CreatedNode } from '@app/store/server';
import { SeededRandom, SimClock } from '@app/time';
import { expect, it } from 'vitest';
import { RuntimeSettings } from './runtime-settings.js';

function polling(gateways: readonly string[], local?: LiveSettings) {
  const clock = new SimClock();
  const responses: Record<string, object> = {};
  const agent = {
    clock,
    options: { name: 'a1' },
    processes: () => gateways.map((name) => ({ name, role: 'gateway', address: {} })),
    call: async (name: string) => responses[name] ?? Promise.reject(new Error('unreachable')),
  } as unknown as StoreAgent;
  const log = createLogger({ role: 'store' }, 'warn', { write() {} });
  const rates: number[] = [];
  const node = { setRebuildRate: (rate: number) => void rates.push(rate) } as unknown as StoreNode;
  const limits: number[] = [];
  const purges = { setLimit: (withinMs: number) => void limits.push(withinMs) } as CreatedNode['purges'];
  const applications: unknown[] = [];
  const tenants = { setLimits: (all) => void applications.push(Object.fromEntries(all)) } as CreatedNode['tenants'];
  new RuntimeSettings(
    { configuration: { logLevel: 'warn' } as StoreConfiguration, log },
    agent,
    { node, purges, tenants },
    local,
  ).onModuleInit();
  const askAll = async (): Promise<void> => {
    for (const _ of gateways) {
      clock.advance(5_000);
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  return { responses, log, rates, limits, applications, askAll };
}

it('a store node and its child loggers follow the newest log-level, and return to their own level when it is unset', async () => {
  const { responses, log, askAll } = polling(['current', 'behind', 'down']);
  const child = log.child({ traceId: 't' });
  const afterAskingAll = async (): Promise<boolean[]> => {
    await askAll();
    return [child.isLevelEnabled('debug'), child.isLevelEnabled('info')];
  };

  responses['current'] = { version: 2, settings: [{ name: 'log-level', value: 'debug', from: 'changed' }] };
  responses['behind'] = { version: 1, settings: [{ name: 'log-level', value: 'error', from: 'changed' }] };
  expect(await afterAskingAll()).toEqual([true, true]);
  responses['current'] = { version: 3, settings: [{ name: 'log-level', value: 'info', from: 'default' }] };
  expect(await afterAskingAll()).toEqual([false, false]);
  expect(log.level).toBe('warn');
});

it('a store node follows rebuild-rate', async () => {
  const { responses, rates, askAll } = polling(['current']);
  for (const value of ['2.5MB/s', 'none']) {
    responses['current'] = { version: 2, settings: [{ name: 'rebuild-rate', value, from: 'changed' }] };
    await askAll();
  }
  expect(rates).toEqual([2_500_000, Infinity]);
});

it('a store node follows the gateway in its process at once, and asks no other', async () => {
  const local = new LiveSettings();
  const { responses, rates, askAll } = polling(['other'], local);
  responses['other'] = { version: 9, settings: [{ name: 'rebuild-rate', value: '1MB', from: 'changed' }] };
  await askAll();
  expect(rates).toEqual([]);
  const clock = new SimClock();
  const ports = { store: new MemoryListStore(clock), clock, random: new SeededRandom(1), copies: 3 };
  followSettings(local, ports).subscribe();
  changeSettings({ set: { 'rebuild-rate': '2MB/s' }, by: 'ann' }, ports).subscribe();
  clock.advance(1);
  expect(rates.at(-1)).toBe(2_000_000);
});

it('a store node follows purge-within', async () => {
  const { responses, limits, askAll } = polling(['current']);
  responses['current'] = { version: 2, settings: [{ name: 'purge-within', value: '2d', from: 'changed' }] };
  await askAll();
  expect(limits).toEqual([172_800_000]);
});

it('a store node follows the limits of applications', async () => {
  const { responses, applications, askAll } = polling(['current']);
  const texts = { 'book-shop.rate': '50', 'book-shop.storage': '1.5 gb', 'job.storage': '20kB', 'free.rate': 'none' };
  const settings = Object.entries(texts).map(([name, value]) => ({ name: `application.${name}`, value }));
  responses['current'] = { version: 2, settings };
  await askAll();
  responses['current'] = { version: 3, settings: [] };
  await askAll();
  expect(applications).toEqual([{ 'book-shop': { callsPerSecond: 50, maxBytes: 1.5e9 }, job: { maxBytes: 20_000 } }, {}]);
});

it('a store node finds the one gateway of twelve that responds', async () => {
  const { responses, rates, askAll } = polling(Array.from({ length: 12 }, (_, index) => `gateway-${index}`));
  responses['gateway-7'] = { version: 1, settings: [{ name: 'rebuild-rate', value: '1MB', from: 'changed' }] };
  for (let round = 0; round < 4; round++) await askAll();
  expect(rates).not.toEqual([]);
});

it.each([null, [{ name: 'log-level', value: 'verbose', from: 'changed' }]].map((settings) => ({ settings })))(
  'a store node ignores a gateway whose settings are $settings, and follows the others',
  async ({ settings }) => {
    const { responses, rates, askAll } = polling(['odd', 'current']);
    responses['odd'] = { version: 9, settings };
    responses['current'] = { version: 2, settings: [{ name: 'rebuild-rate', value: '1MB', from: 'changed' }] };
    await askAll();
    expect(rates).toEqual([1_000_000]);
  },
);
