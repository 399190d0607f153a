import { expect, it } from 'vitest';
import { lacks } from '../../../support/capability.js';
import { whyNoNamespaces } from '../../../support/hosts/host-network.js';
import { PATIENCE, smallDisks } from './small-disks.js';

it.skipIf(lacks('namespaces', whyNoNamespaces()))(
  'when one application fills all disks, the operator gets out without larger ones, and no read fails',
  async () => {
    const { a, network, triptych, setUp, send, status, startApplication, expectNoReadFailed } = await smallDisks([1, 2, 1]);
    expect(await status()).not.toContain('has a problem: its disk');
    const filler = await startApplication('photos', 'fill');
    await expect.poll(() => filler.output(), PATIENCE).toContain('stopped by');
    expect(filler.output()).toContain('stopped by STORE_FULL');
    await expect.poll(() => send('PUT', 'bob', 'heat-1995'), PATIENCE).toBe('STORE_FULL');
    // A node at its reserve trims its log, and then has room until the filler has used that up too.
    let whileFull = '';
    await expect
      .poll(async () => (whileFull = await status()), PATIENCE)
      .toMatch(/has a problem: its disk has reached the reserve.*verdict: adds fail now for lack of room/s);
    expect(whileFull).not.toMatch(/not-ready|unreachable/);

    expect(await send('DELETE', 'bob', 'alien-1979')).toBe('ok');
    await triptych(a, 'users', 'erase', 'eve', '--yes');
    await triptych(a, 'settings', 'user-limit=1000');
    await triptych(a, 'backup', '--to', 'backup');
    await triptych(a, 'invite', '--application', 'photos', '--revoke', 'all');
    await filler.stop();
    await setUp(await network.add('c2.example', a.environment), 1);
    await expect.poll(status, PATIENCE).toMatch(/^c2 +store .* ready/m);
    await expect.poll(status, PATIENCE).not.toMatch(/in progress|about to join|not-ready|unreachable/);
    await expectNoReadFailed();

    await triptych(a, 'lists', 'drop', 'photos', '--yes');
    await expect.poll(() => send('PUT', 'bob', 'heat-1995', 'all'), PATIENCE).toBe('ok');
    await expect.poll(status, PATIENCE).not.toContain('has a problem');
    await expectNoReadFailed();
  },
);
