import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { gatewayOrder } from './core/index.js';
import type { ClientOptions } from './interfaces.js';
import { answer, problem, refused, type Reply, ScriptedGateways } from './testing/scripted-gateways.js';

const PAGE = { items: [], nextCursor: null };
const urlsOf = (region: string, count: number) => Array.from({ length: count }, (_, index) => `http://${region}${index}`);

/** A device that prefers `eu`, although `us` is listed first. */
function device(reply: (host: string) => Reply, gateways = { us: urlsOf('us', 3), eu: urlsOf('eu', 3) }, draw = 0) {
  const hostOf = (index: number): string => scripted.client.status.gateways[index]!.url.slice('http://'.length);
  const scripted: ScriptedGateways = new ScriptedGateways(
    (_, gateway) => reply(hostOf(gateway)),
    { gateways, region: 'eu' },
    { random: () => draw },
  );
  const read = () => scripted.settle(scripted.client.favorites.list());
  return { scripted, client: scripted.client, read, hostOf, tried: () => scripted.sent.map(({ gateway }) => hostOf(gateway)) };
}

describe('a client with gateways in several regions', () => {
  it('stays in its region while zones fail', async () => {
    const { client, read, tried } = device((host) => (host === 'eu0' ? refused : answer(200, PAGE)));
    await read();
    await read();
    expect(tried()).toEqual(['eu0', 'eu1', 'eu1']);
    expect(client.status.region).toBe('eu');
  });

  it('leaves a silent region after two timeouts, however many gateways it has', async () => {
    const gateways = { us: urlsOf('us', 3), eu: urlsOf('eu', 12) };
    const { scripted, client, tried } = device((host) => (host.startsWith('eu') ? 'never' : answer(200, {}, {}, 100)), gateways);
    await scripted.settle(client.favorites.add('heat-1995'));
    expect([tried(), scripted.clock.monotonicMs()]).toEqual([['eu0', 'eu1', 'us0'], 2_100]);
  });

  it('takes its session and retry tokens to the other region, and returns when its own has recovered', async () => {
    let own = answer(200, PAGE, { 'session-token': 'seen' });
    const { scripted, client, read, tried } = device((host) => (host.startsWith('eu') ? own : answer(200)));
    await read();
    own = problem(504, 'STORE_WRITE_TIMEOUT', { 'retry-token': 'same' });
    await scripted.settle(client.favorites.add('heat-1995'));
    expect(scripted.sent[3]!.request.headers).toMatchObject({ 'session-token': 'seen', 'retry-token': 'same' });
    await read();
    expect(client.status.region).toBe('us');
    own = answer(200, PAGE);
    await scripted.advance(5_000);
    await read();
    expect(tried()).toEqual(['eu0', 'eu0', 'eu1', 'us0', 'eu2', 'us0', 'eu0']);
  });

  it('leaves a drained region without repeating a request', async () => {
    const drained = { 'served-by': 'zone=zone-a; node=a1; drained=yes' };
    const { read, tried } = device((host) => answer(200, PAGE, host.startsWith('eu') ? drained : {}));
    for (let call = 0; call < 5; call++) await read();
    expect(tried()).toEqual(['eu0', 'eu1', 'eu2', 'us0', 'us0']);
  });

  it('follows a list in the other region when its own is gone', async () => {
    const { scripted, client, hostOf } = device(() => 'never');
    client.favorites.follow(() => {});
    for (let stream = 0; stream < 3; stream++) {
      scripted.streams[stream]!.ended({ kind: 'lost' });
      await scripted.advance(1);
    }
    expect(scripted.streams.map(({ gateway }) => hostOf(gateway))).toEqual(['eu0', 'eu1', 'eu2', 'us0']);
  });

  it('spreads devices evenly over the gateways of each region', async () => {
    const gateways = { us: urlsOf('us', 3), eu: urlsOf('eu', 2) };
    const [first, last]: [string[], string[]] = [[], []];
    for (let share = 0.5; share < 6; share++) {
      const { read, tried } = device((host) => (host.startsWith('eu') ? refused : answer(200, PAGE)), gateways, share / 6);
      await read();
      first.push(tried()[0]!);
      last.push(tried()[2]!);
    }
    expect([first.sort().join(), last.sort().join()]).toEqual(['eu0,eu0,eu0,eu1,eu1,eu1', 'us0,us0,us1,us1,us2,us2']);
  });

  it.each<[Partial<ClientOptions>, string]>([
    [{ gateways: { us: ['http://a'] }, region: 'asia' }, 'has no region "asia"'],
    [{ gateways: ['http://a'], region: 'us' }, 'has no region "us"'],
    [{ gateways: { us: ['http://a'], eu: [] } }, 'must be a list of URLs'],
    [{ gateways: {} }, 'must be a list of URLs'],
    [{ gateways: { us: ['ftp://a'] } }, 'is not a valid gateway URL'],
  ])('rejects %j', (options, message) => {
    expect(() => new ScriptedGateways(() => 'never', options)).toThrow(message);
  });

  it('tries every gateway once, and healthy ones first', async () => {
    const regions = fc.array(fc.array(fc.boolean(), { minLength: 1, maxLength: 6 }), { minLength: 1, maxLength: 3 });
    await fc.assert(
      fc.property(regions, fc.nat(100), (avoided, first) => {
        const records = avoided.flat().map((isAvoided) => ({ failures: 0, avoidedUntilMs: isAvoided ? 1 : -1 }));
        let next = 0;
        const order = gatewayOrder(
          records,
          first,
          0,
          avoided.map((own) => own.map(() => next++)),
        );
        expect(order.toSorted((a, b) => a - b)).toEqual([...records.keys()]);
        expect(order.map((index) => records[index]!.avoidedUntilMs).join()).not.toMatch(/(^|,)1,-1/);
      }),
    );
  });
});
