/** Follows upgrade.md on three real kubelets, from the image and manifests of the former release, under clients that never repeat a request. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { lacks } from '../../support/capability.js';
import { FORMER_RELEASE, FORMER_VERSION, whyNoRelease } from '../../support/former-release.js';
import { type InstalledPackage, installPackage, packageIn } from '../../support/installed-package.js';
import { ListUsers } from '../../support/load/list-users.js';
import { oncePerRun } from '../../support/once-per-run.js';
import { archiveOf, buildFormerImage, buildImages, FORMER_IMAGE, IMAGES } from './guide-images.js';
import { KubernetesOperator, PATIENCE, whyNoOperator } from './kubernetes-operator.js';

let former: InstalledPackage;
let operator: KubernetesOperator;

describe.skipIf(lacks('kubelets', whyNoOperator()) || lacks('release', whyNoRelease(FORMER_RELEASE)))(
  'the former release on real kubelets',
  () => {
    beforeAll(async () => {
      const [images, formerImages] = await Promise.all([
        oncePerRun('images', buildImages),
        oncePerRun('former-images', buildFormerImage),
      ]);
      former = await installPackage(FORMER_RELEASE);
      operator = await KubernetesOperator.create({ PATH: former.environment['PATH'] });
      await operator.start([
        ...[IMAGES.sandbox, IMAGES.release].map((image) => archiveOf(images, image)),
        archiveOf(formerImages, FORMER_IMAGE),
      ]);
    }, 3_600_000);

    afterAll(async () => {
      await operator?.destroy();
      former?.remove();
    });

    it('is upgraded to the current image and manifests', async () => {
      operator.copyManifests(packageIn(former));
      await operator.install();
      operator.users = new ListUsers(operator.dialer, { list: 'favorites', keepsSessions: true });
      const read = () => operator.users.read(operator.balancer.url, 'user-0', { consistency: 'all' });
      await expect.poll(read, PATIENCE).toMatchObject({ status: 200 });
      expect(await operator.runInPod('triptych status')).toContain(` ${FORMER_VERSION}`);

      operator.copyManifests();
      await operator.expectUnnoticed('Upgrade', () => operator.restartZones());
      expect(await operator.podsWith('spec.containers[*].image')).toEqual([IMAGES.release, IMAGES.release, IMAGES.release]);
      expect(new Set(await operator.podsWith('status.containerStatuses[*].restartCount'))).toEqual(new Set(['0']));
      expect(await operator.runInPod('triptych status')).not.toContain(` ${FORMER_VERSION}`);
      await operator.expectStored();
    });
  },
);
