/** Hosts behind NAT without hairpin: each advertises an address that only the other hosts can reach. */
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { fetch } from 'undici';
import { expect, it } from 'vitest';
import { lacks } from '../../support/capability.js';
import { Dialer } from '../../support/hosts/dialer.js';
import { whyNoNamespaces } from '../../support/hosts/host-network.js';
import type { Host } from '../../support/hosts/host.js';
import { threeHosts } from '../../support/hosts/three-hosts.js';

const POLL = { timeout: 120_000, interval: 250 };

/** Writes the lists of several users, on a new connection each time, until both gateways of the host have written each list. */
async function expectWrites({ dispatcher }: Dialer, through: Host, gateway: string): Promise<void> {
  for (let user = 0; user < 8; user++) {
    const waiting = new Set([gateway, `${gateway}-w2`]);
    const write = async (): Promise<string[]> => {
      const url = `http://${through.name}:3000/v1/users/user-${user}/favorites/film`;
      const response = await fetch(url, { method: 'PUT', headers: { connection: 'close' }, dispatcher });
      await response.text();
      if (response.ok) waiting.delete(/gateway=([^;]+)/.exec(response.headers.get('served-by')!)![1]!);
      return [...waiting];
    };
    await expect.poll(write, { ...POLL, interval: 20 }).toEqual([]);
  }
}

it.skipIf(lacks('namespaces', whyNoNamespaces()))(
  'hosts that cannot reach their own address get their workers, are backed up, and survive the loss of a zone',
  async () => {
    // The path of a Unix socket can have only 107 bytes.
    const { network, a, b, c, laptop, start, triptych, create } = await threeHosts('data-'.repeat(24));
    for (const host of [a, b, c]) {
      await network.dropHairpin(host);
      await create(host, host === c ? 1 : 2);
      if (host === b) for (const role of ['store', 'gateway']) start(b, 'serve', '--role', role);
      else start(host, 'serve');
    }
    await triptych(a, 'status', '--wait', '4m');
    for (const host of [a, b, c]) {
      const findings = async () => JSON.parse((await start(host, 'status', '--json').ended).stdout).verdict.findings;
      await expect.poll(findings, POLL).toEqual([]);
    }
    await triptych(a, 'backup', '--to', 'backup');
    const scheduled = path.join(laptop.directory, 'scheduled');
    await triptych(a, 'backup', 'schedule', '--to', scheduled, '--every', '1h', '--keep', '30d', '--key-file', 'backup.key');
    const lastRun = async () => JSON.parse((await start(a, 'backup', 'schedule', '--json').ended).stdout).lastRun;
    await expect.poll(lastRun, { ...POLL, interval: 2_000 }).toMatchObject({ failure: null });
    expect(readdirSync(scheduled)).toEqual(expect.arrayContaining(['a1-000001', 'b1-000001', 'c1-000001']));

    await c.destroy();
    // The worker leaves its sockets behind.
    await a.shell(`kill -KILL $(ss -ltnpH 'sport = 3007' | sed -E 's/.*pid=([0-9]+).*/\\1/')`);
    const dialer = new Dialer(laptop);
    await expectWrites(dialer, a, 'gateway-a1');
    await expectWrites(dialer, b, 'gateway-b1');
  },
);
