/** Two zones with jumbo frames, and a path between them that silently drops the largest packets. */
import { fetch } from 'undici';
import { expect, it } from 'vitest';
import { lacks } from '../../support/capability.js';
import { Dialer } from '../../support/hosts/dialer.js';
import { whyNoNamespaces } from '../../support/hosts/host-network.js';
import { threeHosts } from '../../support/hosts/three-hosts.js';

const POLL = { timeout: 120_000, interval: 500 };
const problem = (from: string, to: string) => new RegExp(`^${from} has a problem: small packets reach ${to}, .*MTU`, 'm');

it.skipIf(lacks('namespaces', whyNoNamespaces()))('status names an MTU black hole, with a steady verdict', async () => {
  const { network, a, b, c, laptop, start, triptych, create } = await threeHosts();
  await network.useJumboFrames(a, b);
  for (const host of [a, b, c]) {
    await create(host, 1);
    start(host, 'serve');
  }
  expect(await triptych(a, 'status', '--wait', '4m')).not.toContain('MTU');

  await network.dropLargePackets([a], [b], 8_500);
  const { dispatcher } = new Dialer(laptop);
  const status = (on = c) => start(on, 'status').ended;
  const add = Array.from({ length: 500 }, (_, at) => `a-film-with-a-long-title-${at}`);
  let users = 0;
  // Only a lost packet starts the probes. A batch travels in parts, and the timing decides whether they fill a packet from a to b.
  const statusAfterBatch = async () => {
    const batch = await fetch(`http://a.example:3000/v1/users/user-${users++}/favorites`, {
      ...{ method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ add }) },
      dispatcher,
    });
    expect(batch.ok || batch.status >= 500, await batch.text()).toBe(true);
    return (await status()).stdout;
  };
  await expect.poll(statusAfterBatch, POLL).toMatch(problem('a1', 'b1'));
  for (const host of [a, b, c, a, b, c]) {
    const { code, stdout } = await status(host);
    expect([code, stdout.trim().split('\n').at(-1)], stdout).toEqual([1, 'verdict: does not survive the loss of zone c']);
    expect(stdout).toMatch(/has a problem: small packets reach [ab]1/);
  }

  await network.heal();
  await expect.poll(async () => (await status()).stdout, POLL).not.toContain('MTU');
  await triptych(a, 'status', '--wait', '2m');
});
