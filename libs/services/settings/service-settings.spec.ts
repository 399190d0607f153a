import { expect, it } from 'vitest';
import { checkSettings } from './check-settings.js';
import { DEFAULT_SETTINGS, settingsFrom } from './definitions.js';

const servicesOf = (texts: Record<string, string>) => settingsFrom(new Map(Object.entries(texts)), DEFAULT_SETTINGS).services;

it('the settings of a service override only the fields that are set', () => {
  expect(
    servicesOf({
      'service.recommendations.timeout': '1s',
      'service.recommendations.hedge': 'off',
      'service.acme.ads.concurrency': '8',
      'service.acme.ads.retry': 'on',
      'service.acme.ads.circuit': 'open',
    }),
  ).toStrictEqual({
    recommendations: { timeoutMs: 1_000, hedge: false },
    'acme.ads': { concurrency: 8, retry: true, isForcedOpen: true },
  });
});

it('a field or a value of a later release is ignored', () => {
  expect(servicesOf({ 'service.ads.weight': '3', 'service.rows.circuit': 'closed' })).toStrictEqual({ rows: {} });
});

it.each([
  ['service.ads.timeout', '1ms', 'expected a duration from 10ms to 60s'],
  ['service.ads.concurrency', '0', 'expected a whole number from 1 to 10000'],
  ['service.ads.circuit', 'closed', 'expected open or auto'],
  ['service.ads.timout', '1s', 'service.NAME.{timeout,concurrency,retry,hedge,circuit}'],
])('%s=%s is rejected', (name, text, message) => {
  expect(() => checkSettings({ [name]: text }, 3)).toThrow(message);
});
