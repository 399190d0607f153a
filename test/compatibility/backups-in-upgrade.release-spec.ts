/** One backup location through an upgrade from the last release that keeps no record of its backups, and a rollback. */
import { globSync, renameSync } from 'node:fs';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { lacks } from '../support/capability.js';
import { whyNoRelease } from '../support/former-release.js';
import { urlOf } from '../support/hosts/launcher.js';
import { LoopbackHosts, POLL, programOf, untilReady, ZONES } from '../support/hosts/loopback-hosts.js';
import { installPackage, packageIn } from '../support/installed-package.js';
import { patientFetch } from '../support/patient-requests.js';

const FORMER_RELEASE = '5bb93e4b';

it.skipIf(lacks('release', whyNoRelease(FORMER_RELEASE)))('both releases extend, prune and restore one backup', async () => {
  const installed = await installPackage(FORMER_RELEASE);
  onTestFinished(() => installed.remove());
  const [former, current] = [packageIn(installed), '.'];
  const hosts = new LoopbackHosts(former);
  onTestFinished(() => hosts.remove());
  const running = await hosts.create();
  const inHosts = (name: string): string => path.join(hosts.directory, name);
  const films: string[] = [];

  async function run(release: string, words: string, expected = 0): Promise<string> {
    const { ended, output } = hosts.start({}, process.execPath, programOf('cli', release), ...`${words} --data a`.split(' '));
    expect(await ended, `${words}\n${output()}`).toBe(expected);
    return output();
  }
  async function expectBothToWork(flags = ''): Promise<void> {
    for (const release of [former, current, current, former]) {
      films.push(`film-${films.length}`);
      await patientFetch(`${urlOf(hosts.portOf(0))}/v1/users/ann/favorites/${films.at(-1)}`, { method: 'PUT' });
      await run(release, `backup --to backup${flags}`);
    }
    for (const release of [former, current])
      expect((await run(release, 'export favorites --from backup')).match(/(?<="item":")[^"]+/g)).toEqual(films);
  }
  async function restart(block: number, release: string): Promise<void> {
    running[block]!.child.kill('SIGTERM');
    await running[block]!.ended;
    await untilReady(hosts.portOf(block), (running[block] = hosts.serve(ZONES[block]!, release)));
    await hosts.operate('status --wait 2m');
  }

  await run(former, 'backup schedule --to scheduled --every 1h');
  await expect.poll(() => hosts.operate('backup schedule'), POLL).toContain('is complete');
  await expectBothToWork();
  for (const block of ZONES.keys()) {
    await restart(block, current);
    await expectBothToWork();
  }
  expect(
    globSync(inHosts('backup/?1-*'))
      .map((folder) => path.basename(folder))
      .sort(),
  ).toEqual(['a1-000001', 'b1-000001', 'c1-000001']);

  renameSync(inHosts('scheduled'), inHosts('away'));
  expect(await run(current, 'backup --to scheduled', 1)).toContain('is gone');
  renameSync(inHosts('away'), inHosts('scheduled'));
  await run(current, 'backup --to scheduled');

  renameSync(globSync(inHosts('backup/moment-*')).sort().at(-1)!, inHosts('lost-1'));
  renameSync(globSync(inHosts('backup/moment-*')).sort().at(-1)!, inHosts('lost-2'));
  await run(current, 'backup --to backup --take-over --yes');
  await expectBothToWork(' --keep 1s');
  expect(globSync(inHosts('backup/moment-*')).length).toBeLessThan(5);

  for (const block of ZONES.keys()) await restart(block, former);
  await expectBothToWork(' --keep 1s');
  await run(current, 'backup --to backup --verify');
});
