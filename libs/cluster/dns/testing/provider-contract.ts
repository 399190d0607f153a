/** What every `DnsProvider` must do. */
import { expect, it } from 'vitest';
import type { DnsError, DnsProvider } from '../dns-provider.js';
import type { Routing, Target } from '../routing.js';

export interface ProviderUnderTest {
  /** Serves `example.test`, in which `taken` has the address 192.0.2.99 and `alias` is a CNAME. */
  readonly provider: DnsProvider;
  /** Returns every address that a resolver can get for the name. */
  readonly addressesOf: (name: string) => Promise<readonly string[]>;
}

export const target = (region: string, address: string, more: Partial<Target> = {}): Target => ({
  region,
  address,
  weight: 100,
  isDrained: false,
  ...more,
});
export const routing = (generation: number, ...targets: Target[]): Routing => ({ owner: 'films', generation, ttlS: 2, targets });

const [US, EU] = [target('us', '192.0.2.1'), target('eu', '192.0.2.2')];

export function providerContract(subject: () => ProviderUnderTest): void {
  const resolve = async (name: string): Promise<string[]> => (await subject().addressesOf(name)).toSorted();
  const replace = (...args: Parameters<DnsProvider['replace']>) => subject().provider.replace(...args);
  const read = (name: string) => subject().provider.read(name);

  it('creates a name with both address families, and reports when it is served', async () => {
    const name = 'new.example.test';
    const first = routing(1, US, EU, target('us', '2001:db8::1'));
    expect(await read(name)).toBeNull();
    const change = await replace(name, null, first);
    await expect.poll(async () => (await change.servers()).map(({ state }) => state)).toEqual(['current']);
    expect([await read(name), await resolve(name)]).toEqual([first, ['192.0.2.1', '192.0.2.2', '2001:db8::1']]);
  });

  it('remembers drained and weightless targets, but does not publish them', async () => {
    const name = 'drain.example.test';
    const second = routing(2, US, { ...EU, isDrained: true }, target('asia', '192.0.2.3', { weight: 0 }));
    await replace(name, null, routing(1, US, EU));
    await replace(name, routing(1, US, EU), second);
    expect([await read(name), await resolve(name)]).toEqual([second, ['192.0.2.1']]);
  });

  it('changes nothing unless the expected routing is current', async () => {
    const name = 'stale.example.test';
    await expect(replace(name, routing(1, US), routing(2, EU))).rejects.toMatchObject({ reason: 'conflict' });
    await replace(name, null, routing(2, US));
    for (const stale of [null, routing(1, US), routing(2, EU)])
      await expect(replace(name, stale, routing(3, EU))).rejects.toMatchObject({ reason: 'conflict' });
    expect([await read(name), await resolve(name)]).toEqual([routing(2, US), ['192.0.2.1']]);
  });

  it('accepts exactly one of ten concurrent changes', async () => {
    const name = 'race.example.test';
    await replace(name, null, routing(1, US));
    const rivals = Array.from({ length: 10 }, (_, index) => routing(2, target('us', `192.0.2.${10 + index}`)));
    const outcomeOf = (rival: Routing) =>
      replace(name, routing(1, US), rival).then(
        () => 'won',
        (error: DnsError) => error.reason,
      );
    const outcomes = await Promise.all(rivals.map(outcomeOf));
    expect(outcomes.filter((outcome) => outcome !== 'conflict')).toEqual(['won']);
    const winner = rivals[outcomes.indexOf('won')]!;
    expect([await read(name), await resolve(name)]).toEqual([winner, [winner.targets[0]!.address]]);
  });

  it.each(['taken', 'alias'])('does not touch the name %s, which it does not own', async (label) => {
    const name = `${label}.example.test`;
    await expect(replace(name, null, routing(1, US))).rejects.toMatchObject({ reason: 'foreign' });
    expect(await read(name)).toBeNull();
  });

  it('writes a routing of 32 addresses, and writes it over itself', async () => {
    const name = 'large.example.test';
    const large = routing(
      1,
      ...Array.from({ length: 32 }, (_, index) => target('us', `2001:db8:1111:2222:3333:4444:5555:${index + 1}`)),
    );
    await replace(name, null, large);
    const change = await replace(name, large, large);
    await expect.poll(async () => (await change.servers()).map(({ state }) => state)).toEqual(['current']);
    expect(await read(name)).toEqual(large);
  });
}
