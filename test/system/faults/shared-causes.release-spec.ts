/** A setting and an outage that reach all three hosts of a production deployment. */
import { systemClock } from '@app/time';
import { fetch } from 'undici';
import { expect, it } from 'vitest';
import { AUDIENCE, IdentityProvider, ISSUER } from '../../../apps/gateway/src/testing/identity-provider.js';
import { lacks } from '../../support/capability.js';
import { Dialer } from '../../support/hosts/dialer.js';
import { whyNoNamespaces } from '../../support/hosts/host-network.js';
import { threeHosts } from '../../support/hosts/three-hosts.js';

/** Each host has its own copy of the provider, because plain HTTP is accepted only on loopback. */
const PROVIDER = `require('node:http').createServer((_, to) => to.end(process.argv[1])).listen(8080, '127.0.0.1')`;
const AUTH = ['--auth-issuer', ISSUER, '--auth-audience', AUDIENCE, '--auth-keys', 'http://127.0.0.1:8080/keys'];

it.skipIf(lacks('namespaces', whyNoNamespaces()))(
  'verdicts follow the settings, and all hosts restart and add a worker while the identity provider is down',
  { timeout: 900_000 },
  async () => {
    const { a, b, c, laptop, start, triptych, create } = await threeHosts();
    const provider = await IdentityProvider.withKey(systemClock);
    const running = [a, b, c].map((host) => host.start(process.execPath, '-e', PROVIDER, provider.keySet));
    await triptych(a, 'init', ...AUTH, '--zone', 'a', '--advertise', a.name, '--workers', '1');
    for (const host of [a, b, c]) {
      if (host !== a) await create(host, 1);
      running.push(start(host, 'serve'));
    }
    await triptych(a, 'status', '--wait', '4m');

    const risk = expect.stringContaining('with write-level=all, requests fail');
    expect(await start(a, 'settings', 'write-level=all').ended).toMatchObject({ code: 0, output: risk });
    expect(await start(b, 'status').ended).toMatchObject({ code: 1, stdout: risk });
    expect(await start(b, 'ok-to-stop', 'c').ended).toMatchObject({ code: 1, stdout: risk });
    await triptych(a, 'settings', 'drained=on', '--unset', 'write-level', '--yes');
    expect(await triptych(b, 'status', '--wait', '1m')).toContain('except that with drained=on');

    await Promise.all(running.map((one) => one.stop()));
    for (const host of [a, b, c]) start(host, 'serve', '--workers', host === a ? '2' : '1');
    await triptych(a, 'status', '--wait', '5m');
    const states = async (): Promise<string[]> => {
      const { health } = JSON.parse((await start(a, 'status', '--json').ended).stdout) as {
        health: Record<string, { state: string }>;
      };
      return Object.values(health).map(({ state }) => state);
    };
    await expect.poll(states, { timeout: 120_000 }).toEqual(Array.from({ length: 8 }, () => 'ready'));
    const request = {
      headers: { authorization: `Bearer ${await provider.tokenFor('ann')}` },
      dispatcher: new Dialer(laptop).dispatcher,
    };
    for (const { name } of [a, b, c])
      expect((await fetch(`http://${name}:3000/v1/users/ann/favorites`, request)).status).toBe(200);
  },
);
