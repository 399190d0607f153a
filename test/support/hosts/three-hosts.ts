/** Three hosts and an operator's machine, on which the installed package's `triptych` command can run. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { installPackage } from '../installed-package.js';
import { HostNetwork } from './host-network.js';
import type { Host } from './host.js';

/**
 * The hosts are removed when the test ends.
 * @param data the name of each host's data directory
 * @param roundTripMs between any two hosts; see `whyNoDelays`
 */
export async function threeHosts(data = 'data', roundTripMs = 0) {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-hosts-'));
  const installed = await installPackage();
  // The hosts cannot reach a registry, so the pinned Node is downloaded first.
  await installed.run('npx', 'triptych', 'node', '--version');
  const network = await HostNetwork.create(directory);
  onTestFinished(async () => {
    await network.destroy();
    installed.remove();
    rmSync(directory, { recursive: true, force: true });
  }, 120_000);
  const { TRIPTYCH_WORKERS: _, XDG_CONFIG_HOME: __, PATH, ...rest } = installed.environment;
  const environment = { ...rest, PATH: `${installed.project}/node_modules/.bin:${PATH}`, TRIPTYCH_WARM_UP: 'off' };
  const add = (name: string): Promise<Host> => network.add(`${name}.example`, environment, roundTripMs / 2);
  const [a, b, c, laptop] = [await add('a'), await add('b'), await add('c'), await add('laptop')];

  const start = (on: Host, ...words: string[]) => on.start('triptych', ...words, ...(on === laptop ? [] : ['--data', data]));
  /** Runs a command that must succeed, and returns its standard output. */
  const triptych = async (on: Host, ...words: string[]): Promise<string> => {
    const { code, stdout, output } = await start(on, ...words).ended;
    expect(code, output).toBe(0);
    return stdout.trim();
  };
  /** Sets up a host in the zone of its name. `a` must be running before the others can join. */
  const create = async (host: Host, workers: number): Promise<void> => {
    const command = host === a ? ['init', '--no-auth'] : ['join', await triptych(a, 'invite')];
    await triptych(host, ...command, '--zone', host.name[0]!, '--advertise', host.name, '--workers', String(workers));
  };
  return { installed, network, a, b, c, laptop, start, triptych, create };
}
