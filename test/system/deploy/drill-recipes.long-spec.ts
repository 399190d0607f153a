/** deploy/drills/nftables-over-ssh.sh, with a real sshd on hosts that are network namespaces. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { lacks } from '../../support/capability.js';
import { HostNetwork, whyNoNamespaces } from '../../support/hosts/host-network.js';
import type { Host, Result } from '../../support/hosts/host.js';
import { allowSsh, whyNoSsh } from '../../support/hosts/sshd.js';
import { eventually } from '../../support/local-cluster.js';

const RECIPE = path.resolve('deploy/drills/nftables-over-ssh.sh');
const LISTEN = `require('net').createServer((socket) => socket.on('error', () => {}).end()).listen(8000, () => console.log('up'))`;

describe.skipIf(lacks('namespaces', whyNoNamespaces()) || lacks('sshd', whyNoSsh()))('the nftables recipe', () => {
  let directory: string;
  let network: HostNetwork;
  let laptop: Host, b1: Host, b2: Host;

  beforeAll(async () => {
    directory = mkdtempSync(path.join(tmpdir(), 'triptych-recipe-'));
    network = await HostNetwork.create(directory);
    const add = (name: string): Promise<Host> => network.add(name, { PATH: process.env['PATH'] });
    [laptop, b1, b2] = [await add('laptop'), await add('b1'), await add('b2')];
    await allowSsh(laptop, [b1, b2]);
    const servers = [laptop, b1, b2].map((host) => host.start(process.execPath, '-e', LISTEN));
    await eventually(() => servers.every((server) => server.output().includes('up')), 60_000, 'every host listens');
  });
  afterAll(async () => {
    await network.destroy();
    rmSync(directory, { recursive: true, force: true });
  });

  const recipe = (...args: string[]): Promise<Result> => laptop.start('sh', RECIPE, ...args).ended;
  const connect = (from: Host, to: string, timeoutS = 60): Promise<number | null> =>
    from.start('timeout', String(timeoutS), 'bash', '-c', `: < /dev/tcp/${to}/8000`).ended.then(({ code }) => code);
  const tablesOn = async (host: Host): Promise<string> => (await host.start('nft', 'list', 'tables').ended).stdout;
  const SUCCESS = { code: 0, output: '' };
  const TIMED_OUT = 124;

  it('silently drops packets both ways, keeps ssh open for the undo, and leaves the firewall alone', async () => {
    await b1.shell('nft add table inet firewall');
    expect(await recipe('cut', '600', 'b1', 'b2')).toMatchObject(SUCCESS);
    const attempts = [connect(laptop, 'b1', 1), connect(laptop, 'b2', 1), connect(b1, 'laptop', 1), connect(b1, 'localhost')];
    expect(await Promise.all(attempts)).toEqual([TIMED_OUT, TIMED_OUT, TIMED_OUT, 0]);
    expect(await recipe('heal', 'b1', 'b2')).toMatchObject(SUCCESS);
    expect(await Promise.all([connect(laptop, 'b1'), connect(b2, 'laptop')])).toEqual([0, 0]);
    expect(await recipe('heal', 'b1')).toMatchObject(SUCCESS);
    expect(await tablesOn(b1)).toBe('table inet firewall\n');
  });

  it('expires without an undo', async () => {
    expect(await recipe('cut', '1', 'b2')).toMatchObject(SUCCESS);
    expect(await connect(laptop, 'b2')).toBe(0);
    expect(await tablesOn(b2)).toBe('table inet triptych_drill\n');
  });

  it('names a host that it cannot reach, and still heals the others', async () => {
    expect(await recipe('cut', '600', 'b2')).toMatchObject(SUCCESS);
    // The laptop has no sshd.
    expect(await recipe('heal', 'laptop', 'b2')).toMatchObject({
      code: 1,
      output: expect.stringContaining('heal failed on laptop'),
    });
    expect(await tablesOn(b2)).toBe('');
  });

  it.each([[['cut', 'b1']], [['cut', '0', 'b1']], [['cut', '60']], [['heal']]])('rejects %j', async (args) => {
    expect(await recipe(...args)).toMatchObject({ code: 2, output: expect.stringContaining('usage:') });
  });
});
