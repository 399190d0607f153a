import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it } from 'vitest';
import type { HttpRequest } from './core/index.js';
import { type Activity, createClient } from './index.js';
import { answer, type Reply, ScriptedGateways } from './testing/scripted-gateways.js';

const HOUR_MS = 3_600_000;

/** Gateways that check `Write-Expires`. `aheadMs` returns how far the clock of the gateway that gets a request is ahead. */
function scene(aheadMs: (gateway: number, count: number) => number = () => 0, latencyMs = 5) {
  const applied: { readonly gateway: number; readonly leftMs: number }[] = [];
  const silent = new Set<number>();
  const timeAt = (gateway: number, count = 0): number =>
    1_700_000_000_000 + gateways.clock.monotonicMs() + aheadMs(gateway, count);
  const reply = ({ method, headers }: HttpRequest, gateway: number, count: number): Reply => {
    if (silent.has(gateway)) return 'never';
    const gatewayTime = Math.floor(timeAt(gateway, count));
    const sent = { 'served-by': 'zone=a', 'gateway-time': String(gatewayTime) };
    if (method === 'GET') return answer(200, { items: [] }, sent, latencyMs);
    const leftMs = Number(headers['write-expires']) - gatewayTime;
    if (!(leftMs > 0)) return answer(412, { code: 'WRITE_EXPIRED', detail: 'late', gatewayTime }, sent, latencyMs);
    applied.push({ gateway, leftMs });
    return answer(200, {}, sent, latencyMs);
  };
  const gateways: ScriptedGateways = new ScriptedGateways(reply);
  const { client } = gateways;
  return {
    gateways,
    client,
    applied,
    silent,
    timeAt,
    reply,
    add: (options = {}) => gateways.settle(client.favorites.add('heat-1995', options)),
    read: () => gateways.settle(client.favorites.list()),
    expiries: () => gateways.sent.map(({ request }) => request.headers['write-expires']),
  };
}

describe('the expiry of a write', () => {
  it("is the gateway's time, as learned from a response, plus the timeout of the attempt", async () => {
    const { gateways, applied, add, read, expiries } = scene(() => -HOUR_MS);
    await read();
    await gateways.advance(60_000);
    await add();
    await add({ deadlineMs: 300 });
    expect(applied.map(({ leftMs }) => leftMs)).toEqual([995, 295]);
    expect(expiries()).toEqual([undefined, expect.any(String), expect.any(String)]);
  });

  it('has already passed if the time is unknown, and the write is repeated at once, unnoticed', async () => {
    const { client, applied, add, expiries } = scene();
    const activities: (Activity | null)[] = [];
    client.onStatus((_, activity) => activities.push(activity));
    await add();
    expect([expiries()[0], applied]).toEqual(['0', [{ gateway: 0, leftMs: 995 }]]);
    expect(activities).toMatchObject([null, { type: 'answered', attempt: 1 }]);
    expect(client.status.gateways[0]!.state).toBe('well');
  });

  it('passes before the client tries another gateway, whatever the clock of that gateway says', async () => {
    const { gateways, applied, silent, timeAt, add, read, expiries } = scene((gateway) => gateway * HOUR_MS);
    await read();
    silent.add(0);
    await add();
    const givenUpMs = timeAt(0) - (gateways.clock.monotonicMs() - gateways.sent[2]!.atMs);
    expect(Number(expiries()[1])).toBeLessThanOrEqual(givenUpMs);
    expect(applied).toEqual([{ gateway: 1, leftMs: 995 }]);
  });

  it('is not based on a time that was learned long ago, because clocks drift', async () => {
    const { gateways, add, read, expiries } = scene();
    await read();
    await gateways.advance(HOUR_MS);
    await add();
    expect(expiries()).toEqual([undefined, '0', expect.any(String)]);
  });

  it.each([
    ['jumps ahead', (_: number, count: number) => (count > 1 ? HOUR_MS : 0)],
    ['jumps back', (_: number, count: number) => (count > 1 ? -HOUR_MS : 0)],
    ['differs between the gateways behind a load balancer', (_: number, count: number) => (count % 3) * HOUR_MS],
    ['runs wild on one gateway', (gateway: number, count: number) => (gateway === 0 ? count * HOUR_MS : 0)],
  ])('costs no write if the time %s', async (_, aheadMs) => {
    const { gateways, client, applied, add, read } = scene(aheadMs);
    await read();
    for (let count = 0; count < 3; count++) await add();
    await gateways.settle(client.request('POST', '/v1/notes'));
    expect(applied).toHaveLength(4);
    expect(gateways.clock.monotonicMs()).toBeLessThan(100);
  });

  it('costs no timeout on a slow network', async () => {
    const { applied, add } = scene(() => 0, 900);
    await add();
    expect(applied).toMatchObject([{ gateway: 0 }]);
  });

  it('is learned from the rejection if a proxy hides the header', async () => {
    const { gateways, applied, reply, add } = scene();
    gateways.reply = (...request) => {
      const { afterMs, result } = reply(...request) as Exclude<Reply, 'never'>;
      return { afterMs, result: { ...result, headers: { 'served-by': 'zone=a' } } as typeof result };
    };
    await add();
    expect(applied).toEqual([{ gateway: 0, leftMs: 995 }]);
  });

  it('costs nothing with a gateway of an earlier release', async () => {
    const { gateways, add } = scene();
    gateways.reply = () => answer(200, {}, { 'served-by': 'zone=a' });
    await add();
    await add();
    expect(gateways.sent).toHaveLength(2);
  });
});

it('the client closes the connection of a write that it gives up', async () => {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = createClient({ gateways: [`http://127.0.0.1:${(server.address() as AddressInfo).port}`], user: 'ann' });
  const added = client.favorites.add('heat-1995').catch(() => {});
  const [first] = (await once(server, 'request')) as [IncomingMessage];
  // The timeout of the attempt passes, and the call continues.
  await once(server, 'request');
  expect(first.socket.destroyed).toBe(true);
  client.close();
  await added;
  server.closeAllConnections();
  server.close();
});
