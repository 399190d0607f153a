/** Follows upgrade.md on three real kubelets, from the images and manifests of 0.3.0, under clients that never repeat a request. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import manifest from '../../../package.json' with { type: 'json' };
import { lacks } from '../../support/capability.js';
import { RELEASE_0_3, whyNoRelease } from '../../support/former-release.js';
import { type InstalledPackage, installPackage, packageIn } from '../../support/installed-package.js';
import { ListUsers } from '../../support/load/list-users.js';
import { oncePerRun } from '../../support/once-per-run.js';
import { archiveOf, buildFormerImages, buildImages, FORMER_IMAGES, IMAGES } from './guide-images.js';
import { block, KubernetesOperator, PATIENCE, whyNoOperator } from './kubernetes-operator.js';
import { inviteExisting, upgradeStep } from './manual.js';

const GATEWAY_NODE_PORT = 30_081;

let former: InstalledPackage;
let operator: KubernetesOperator;

/** Installs the manifests, and waits until a declared list is active. */
async function installFor(list: string): Promise<void> {
  await operator.run('kubectl delete namespace triptych --ignore-not-found');
  await operator.install();
  operator.users = new ListUsers(operator.dialer, { list, keepsSessions: true });
  const read = () => operator.users.read(operator.balancer.url, 'user-0', { consistency: 'all' });
  await expect.poll(read, PATIENCE).toMatchObject({ status: 200 });
}

async function expectContainers(...images: string[]): Promise<void> {
  expect(await operator.podsWith('spec.containers[*].image')).toEqual([...images, ...images, ...images]);
  expect(new Set(await operator.podsWith('status.containerStatuses[*].restartCount'))).toEqual(new Set(['0']));
}

describe.skipIf(lacks('kubelets', whyNoOperator()) || lacks('release', whyNoRelease(RELEASE_0_3)))(
  '0.3.0 on real kubelets',
  () => {
    beforeAll(async () => {
      const [images, formerImages] = await Promise.all([
        oncePerRun('images', buildImages),
        oncePerRun('former-images', buildFormerImages),
      ]);
      former = await installPackage(RELEASE_0_3);
      operator = await KubernetesOperator.create({ PATH: former.environment['PATH'] });
      await operator.start([
        ...[IMAGES.sandbox, IMAGES.release, IMAGES.gateway].map((image) => archiveOf(images, image)),
        ...Object.values(FORMER_IMAGES).map((image) => archiveOf(formerImages, image)),
      ]);
    }, 3_600_000);

    afterAll(async () => {
      await operator?.destroy();
      former?.remove();
    });

    it('is upgraded to the current image and manifests', async () => {
      operator.copyManifests(packageIn(former));
      await installFor('favorites');
      expect(await operator.runInPod('triptych status')).toContain(' 0.3.0');

      operator.copyManifests();
      await operator.expectUnnoticed('Upgrade', () => operator.restartZones());
      await expectContainers(IMAGES.release);
      expect(await operator.runInPod('triptych status')).not.toContain(' 0.3.0');
      await operator.expectStored();
    });

    it("is upgraded beside a team's gateway, which then moves to a credential", async () => {
      operator.copyManifests(packageIn(former));
      operator.edit('# components:', 'components:');
      operator.edit('newTag: 0.0.1', `newTag: ${FORMER_IMAGES.gateway.split(':')[1]}`);
      // Leaves room for a replica on a node with two cores.
      operator.edit("cpu: '1'", 'cpu: 500m', 'own-gateway/kustomization.yaml');
      await installFor('not-interested');
      const { balancer, users } = operator;

      operator.edit('newTag: 0.3.0', `newTag: ${manifest.version}`);
      await operator.expectUnnoticed('Upgrade with own-gateway', () => operator.restartZones());
      await expectContainers(IMAGES.release, FORMER_IMAGES.gateway);
      const formerSession = { 'session-token': users.sessions.get('user-0') };

      await operator.expectUnnoticed('Install the replicas', async () => {
        await operator.runInPod(`${inviteExisting('my-gateway', 'not-interested')} > ../credential`);
        await operator.installGateway();
        await operator.run(
          block('patch service').replace('triptych', 'my-gateway -n my-gateway').replace('30080', `${GATEWAY_NODE_PORT}`),
        );
        for (const zone of 'abc') {
          await expect
            .poll(() => users.read(`http://node-${zone}:${GATEWAY_NODE_PORT}`, 'user-0'), PATIENCE)
            .toMatchObject({ status: 200 });
          await balancer.remove(zone);
          await balancer.add(zone, GATEWAY_NODE_PORT);
        }
      });

      operator.copyManifests();
      await operator.expectUnnoticed('Remove own-gateway', () => operator.restartZones());
      await expectContainers(IMAGES.release);

      await operator.expectUnnoticed('Rotate the keys', async () => {
        for (const key of ['token-secret', 'ca']) await operator.runInPod(upgradeStep(`rotate ${key}`));
      });
      expect(await users.read(balancer.url, 'user-0', formerSession)).toMatchObject({ status: 200 });
      await operator.runInPod('triptych rotate token-secret --retire');
      expect((await users.read(balancer.url, 'user-0', formerSession)).text).toContain('SESSION_TOKEN_INVALID');
      expect(await operator.runInPod('triptych status --wait 2m')).toContain('3 replicas');
      await operator.expectStored();
    });
  },
);
