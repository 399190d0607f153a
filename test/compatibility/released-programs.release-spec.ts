/** The former release creates a cluster from its own package. The cluster is upgraded and rolled back under load. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { checkHistory } from '@app/history';
import { SeededRandom } from '@app/time';
import { describe, expect, it, onTestFinished } from 'vitest';
import { lacks } from '../support/capability.js';
import { COMMIT } from '../support/commit-under-test.js';
import { expectNoFailures } from '../support/failed-requests.js';
import { FORMER_RELEASE, whyNoRelease } from '../support/former-release.js';
import { urlOf } from '../support/hosts/launcher.js';
import { LoopbackHosts, untilReady, ZONES } from '../support/hosts/loopback-hosts.js';
import { installPackage, packageIn } from '../support/installed-package.js';
import { RecordedDevices } from '../support/load/recorded-devices.js';

const releaseIn = (root: string): string => JSON.parse(readFileSync(path.join(root, 'dist/build.json'), 'utf8')).release;

describe('hosts of the former release', () => {
  it.skipIf(lacks('release', whyNoRelease(FORMER_RELEASE)))('are upgraded and rolled back without a failed request', async () => {
    const former = await installPackage(FORMER_RELEASE);
    onTestFinished(() => former.remove());
    const hosts = new LoopbackHosts(packageIn(former));
    onTestFinished(() => hosts.remove());
    const running = await hosts.create();
    const devices = new RecordedDevices({
      gateways: ZONES.map((_, at) => urlOf(hosts.portOf(at))),
      users: ['ann', 'bob', 'cay'],
      films: ['alien-1979', 'brazil-1985', 'contact-1997', 'dune-1984', 'heat-1995'],
      devices: [
        { level: 'QUORUM', keepsToken: false },
        { level: 'QUORUM', keepsToken: true },
        { level: 'SESSION', keepsToken: true },
      ],
      random: new SeededRandom(COMMIT.seed),
      attempts: 2,
      thinkMs: 200,
    });
    devices.start();
    onTestFinished(() => devices.stop());
    await devices.answered(50);

    // The operator's command remains that of the former release.
    for (const root of ['.', packageIn(former)]) {
      for (const [at, zone] of ZONES.entries()) {
        await hosts.operate(`ok-to-stop ${zone} --wait 5m`);
        running[at]!.child.kill('SIGTERM');
        expect(await running[at]!.ended).toBe(0);
        running[at] = hosts.serve(zone, root);
        await untilReady(hosts.portOf(at), running[at]);
        await devices.answered(50);
      }
      const status = await hosts.operate('status --wait 5m --json');
      expect(new Set(status.match(/(?<="release": ?")[^"]+/g))).toEqual(new Set([releaseIn(root)]));
    }

    await devices.stop();
    await devices.readAll('afterwards', 'QUORUM');
    expect(checkHistory(devices.operations), `seed ${COMMIT.seed}`).toEqual([]);
    await expectNoFailures(devices.givenUp);
  });
});
