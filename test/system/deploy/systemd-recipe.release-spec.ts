/**
 * deploy/drills/systemd-over-ssh.sh, against the shipped unit under a real systemd. A shell with one child takes the place of
 * `triptych serve`; test/system/drill/broken-faults.long-spec.ts runs the drill scripts against real hosts.
 */
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { lacks } from '../../support/capability.js';
import { HostNetwork } from '../../support/hosts/host-network.js';
import { bootSystemd, whyNoSystemd } from './systemd-machine.js';

const POLL = { timeout: 60_000, interval: 250 };
const FILES = {
  ssh: 'while [ "$1" != -- ]; do shift; done; exec sh -c "$3"',
  serve: 'sleep 3600 & echo $$ $! > /var/lib/triptych/pids; wait',
};

it.skipIf(lacks('systemd', whyNoSystemd()))(
  'kills, freezes, restarts and heals the unit, and its faults expire',
  async () => {
    const directory = mkdtempSync(path.join(tmpdir(), 'triptych-recipe-'));
    const network = await HostNetwork.create(directory);
    onTestFinished(async () => {
      await network.destroy();
      rmSync(directory, { recursive: true, force: true });
    });
    const host = await network.add('b.example', { PATH: process.env['PATH'] });
    const home = path.join(host.directory, 'home');
    mkdirSync(home);
    for (const [name, text] of Object.entries(FILES))
      writeFileSync(path.join(home, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    for (const file of ['drills/systemd-over-ssh.sh', 'systemd/triptych.service'])
      copyFileSync(`deploy/${file}`, path.join(home, path.basename(file)));
    const shell = await bootSystemd(host);
    await shell(`
    useradd --system triptych
    install -D serve /usr/local/lib/triptych/node_modules/.bin/triptych
    cp ssh /usr/local/bin/
    cp triptych.service /etc/systemd/system/
    systemctl start triptych`);
    const recipe = (words: string): Promise<string> => shell(`sh systemd-over-ssh.sh ${words} b.example`);
    const property = (name: string): Promise<string> => shell(`systemctl show --value -p ${name} triptych`);
    /** S for each sleeping process, and T for each frozen one. */
    const states = (): Promise<string> =>
      shell('for pid in $(cat /var/lib/triptych/pids); do cut -d" " -f3 /proc/$pid/stat 2>/dev/null || true; done | tr -d "\\n"');
    await expect.poll(states, POLL).toBe('SS');

    await recipe('freeze 600');
    await expect.poll(states, POLL).toBe('TT');
    await recipe('heal');
    await expect.poll(states, POLL).toBe('SS');

    await recipe('kill 600');
    // In the state auto-restart, the fault would end after two seconds.
    expect(await property('SubState')).toMatch(/^(dead|failed)$/);
    expect(await shell('journalctl --unit=triptych')).toContain('status=9/KILL');
    await recipe('heal');
    await expect.poll(states, POLL).toBe('SS');
    expect(await shell('systemctl list-timers --all')).not.toContain('triptych-drill');

    for (const fault of ['restart', 'kill 2', 'freeze 2']) {
      const before = await property('InvocationID');
      await recipe(fault);
      await expect.poll(states, POLL).toBe('SS');
      expect((await property('InvocationID')) === before, fault).toBe(fault === 'freeze 2');
    }
    await recipe('heal');
  },
  240_000,
);
