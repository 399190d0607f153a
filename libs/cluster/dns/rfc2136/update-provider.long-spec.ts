import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '@app/time';
import { lacks } from '../../../../test/support/capability.js';
import { type DnsServer, NO_DNS_SERVERS, startKnot, startPowerDns, TSIG_KEY } from '../../../../test/support/dns-servers.js';
import { providerContract, routing, target } from '../testing/provider-contract.js';
import { readTsigKey } from './tsig.js';
import { type UpdateOptions, UpdateProvider } from './update-provider.js';

const key = readTsigKey(TSIG_KEY)!;
const FIRST = routing(1, target('us', '192.0.2.1'));

describe.skipIf(lacks('dns', NO_DNS_SERVERS)).each([
  ['Knot', 'rfc2136', startKnot],
  ['PowerDNS', 'powerdns', startPowerDns],
] as const)('%s', (_, type, start) => {
  let server: DnsServer;
  beforeAll(async () => void (server = await start()));
  afterAll(() => server.end());
  const providerWith = (options: Partial<UpdateOptions> = {}, aheadMs = 0) =>
    new UpdateProvider(
      { type, zone: 'example.test', server: server.address, nameServers: [server.address], key, ...options },
      { wallMs: () => systemClock.wallMs() + aheadMs },
    );
  const sample = async (name: string, count: number, rrtype: 'resolve4' | 'resolve6' = 'resolve4'): Promise<string[]> => {
    const addresses: string[] = [];
    for (let left = count; left > 0; left--) addresses.push(...(await server.resolver[rrtype](name).catch(() => [])));
    return addresses;
  };

  providerContract(() => ({
    provider: providerWith(),
    addressesOf: async (name) => [...new Set([...(await sample(name, 40)), ...(await sample(name, 1, 'resolve6'))])],
  }));

  it.each<[string, Partial<UpdateOptions>, number]>([
    ['an unknown key', { key: { ...key, name: 'other' } }, 0],
    ['a wrong zone', { zone: 'other.test' }, 0],
    ['a clock that is ten minutes ahead', {}, 600_000],
  ])('reports %s, and changes nothing', async (__, options, aheadMs) => {
    await expect(providerWith(options, aheadMs).replace('bad.example.test', null, FIRST)).rejects.toMatchObject({
      reason: 'rejected',
      message: expect.stringMatching(/may update the zone \w+\.test, and that the clocks agree/),
    });
    expect(await providerWith().read('bad.example.test')).toBeNull();
  });

  it.each([
    ['secret', { secret: Buffer.alloc(32) }],
    ['algorithm', { algorithm: 'hmac-sha512' }],
  ])('reports a wrong %s, and changes nothing', async (__, wrong) => {
    await expect(providerWith({ key: { ...key, ...wrong } }).replace('bad.example.test', null, FIRST)).rejects.toMatchObject({
      reason: 'rejected',
      message: expect.stringContaining('compare the secret and algorithm'),
    });
    expect(await providerWith().read('bad.example.test')).toBeNull();
  });

  it.each([
    ['api.example.test', 'test'],
    ['api.eu.example.test', 'eu.example.test'],
    ['alias.example.test', 'alias.example.test'],
  ])('fails to read %s if the configured zone is %s, and reports the correct zone', (name, zone) =>
    expect(providerWith({ zone }).read(name)).rejects.toThrow(
      `"zone" is ${zone}, but the server has ${name} in the zone example.test`,
    ),
  );

  it('tells a name server that lags from one that is down', async () => {
    const other = await startKnot();
    onTestFinished(() => other.end());
    const change = await providerWith({ nameServers: [server.address, other.address] }).replace('lag.example.test', null, FIRST);
    const states = async () => (await change.servers()).map(({ state }) => state);
    const whileUp = await states();
    await other.end();
    expect([whileUp, await states()].join(' ')).toBe('current,stale current,silent');
  });

  it.runIf(type === 'powerdns')('divides responses by weight', async () => {
    const name = 'weights.example.test';
    await providerWith().replace(
      name,
      null,
      routing(1, target('us', '192.0.2.1', { weight: 70 }), target('eu', '192.0.2.2', { weight: 30 })),
    );
    // The standard deviation is 14.5.
    expect(Math.abs((await sample(name, 1_000)).filter((address) => address === '192.0.2.1').length - 700)).toBeLessThan(90);
  });
});
