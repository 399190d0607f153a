import { expect, it } from 'vitest';
import { lacks } from '../../../support/capability.js';
import { whyNoNamespaces } from '../../../support/hosts/host-network.js';
import { PATIENCE, smallDisks } from './small-disks.js';

const FILL = 'cat /dev/zero >> disk/foreign 2> /dev/null || true';

it.skipIf(lacks('namespaces', whyNoNamespaces()))(
  'when another program fills all disks, no read fails, the nodes recover in place, and they can restart',
  async () => {
    const { a, b, hosts, servers, serve, triptych, send, status, expectNoReadFailed } = await smallDisks([1, 2, 1]);
    const everywhere = (script: string) => Promise.all(hosts.map((host) => host.shell(script)));
    const untilBallast = (size: string) =>
      everywhere(`timeout 60 sh -c 'until find disk/data/store/ballast -size ${size} | grep -q .; do sleep 1; done'`);
    const users = Array.from({ length: 200 }, (_, at) => `user-${at}`.padEnd(120, 'x'));
    for (const user of users) await send('PUT', user, 'heat-1995');
    await untilBallast('16M');
    await everywhere(FILL);
    await expect.poll(() => send('PUT', 'bob', 'heat-1995'), PATIENCE).toBe('STORE_FULL');
    await expect.poll(() => send('DELETE', 'bob', 'alien-1979'), PATIENCE).toBe('ok');
    await triptych(a, 'settings', 'user-limit=1000');
    await expectNoReadFailed();

    // This program also takes the space that the ballast gives up.
    const writers = hosts.map((host) => host.start('sh', '-c', `while sleep 0.5; do ${FILL}; done`));
    await untilBallast('4M');
    const fullCount = async (): Promise<number> => {
      await Promise.all(users.splice(0, 40).map((user) => send('DELETE', user, 'heat-1995', 'one')));
      return new Set((await status()).match(/storage of .1(?=\S* is full)/g)).size;
    };
    await expect.poll(fullCount, PATIENCE).toBe(3);
    await expectNoReadFailed();
    await Promise.all(writers.map((writer) => writer.stop()));
    await everywhere('mount -o remount,size=400m disk');
    await expect.poll(() => send('PUT', 'bob', 'heat-1995', 'all'), PATIENCE).toBe('ok');
    await expect.poll(status, PATIENCE).not.toMatch(/has a problem|is not ready/);
    await expectNoReadFailed();
    expect(
      hosts.map(
        (host) =>
          servers
            .get(host)!
            .output()
            .match(/data directory open/g)!.length,
      ),
    ).toEqual([1, 2, 1]);

    for (const host of hosts) {
      if (host === b) await servers.get(host)!.stop();
      else await servers.get(host)!.stop('KILL');
    }
    await everywhere(FILL);
    hosts.forEach(serve);
    await expect.poll(status, PATIENCE).toContain('adds fail now for lack of room');
    await expect.poll(status, PATIENCE).not.toMatch(/not-ready|unreachable/);
    await expect.poll(() => send('GET', 'bob', 'heat-1995', 'all'), PATIENCE).toBe('ok');
    expect(await send('GET', 'bob', 'alien-1979')).toBe('ITEM_NOT_FOUND');
  },
);
