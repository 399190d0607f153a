/**
 * Follows the commands of kubernetes.md and ship.md on three real kubelets, under clients that never repeat a request. Each test
 * continues with the cluster that the previous one has left.
 */
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isolatedAwsEnvironment } from '../../../libs/data-tools/backup/testing/s3-server.js';
import { lacks } from '../../support/capability.js';
import { expectNoFailures } from '../../support/failed-requests.js';
import type { RunningCommand } from '../../support/hosts/host.js';
import { type InstalledPackage, installPackage } from '../../support/installed-package.js';
import { CONTROL_IP, type KubeletCluster } from '../../support/kubelets/kubelet-cluster.js';
import { oncePerRun } from '../../support/once-per-run.js';
import { archiveOf, buildImages, IMAGES } from './guide-images.js';
import { block, INSTALL, KubernetesOperator, PATIENCE, whyNoOperator } from './kubernetes-operator.js';
import { scriptWith } from './manual.js';

const S3 = { address: `${CONTROL_IP}:7070`, id: 'test', secret: 'test-secret' };
/** HAProxy needs three failed checks, a second apart. */
const FAILOVER_MS = 10_000;

let images: string;
let installed: InstalledPackage;
let cluster: KubeletCluster;
let operator: KubernetesOperator;
let forwarding: RunningCommand | undefined;

const run = (script: string): Promise<string> => operator.run(script);
const setVariable = (line: string): void => operator.edit('literals:\n', `literals:\n      - ${line}\n`);

async function forwardPort(): Promise<void> {
  await forwarding?.stop('INT').catch(() => {});
  const started = (forwarding = cluster.control.start(...block('port-forward').trim().split(' ')));
  await expect.poll(() => started.output(), PATIENCE).toContain('Forwarding from');
}

/** @param last what replaces the last command, which shows the status */
async function connectMachine(name: string, last: string): Promise<void> {
  await forwardPort();
  const [invite, add] = block('context add').split('\n');
  const [token] = /triptych-\S{40,}/.exec(await run(invite!))!;
  await run(`${add!.replace('TOKEN', token).replace('films', name)}\n${last}`);
}

const createBucketSecret = (): Promise<string> => {
  const endpoint = `--from-literal=AWS_ENDPOINT_URL_S3=http://${S3.address} --from-literal=AWS_EC2_METADATA_DISABLED=true`;
  const [create] = block('triptych-environment').split('\ntriptych ');
  return run(`${create!.replace('...', S3.id).replace('...', S3.secret)} ${endpoint}`);
};

describe.skipIf(lacks('kubelets', whyNoOperator('versitygw')))('the Kubernetes guides on real kubelets', () => {
  beforeAll(async () => {
    images = await oncePerRun('images', buildImages);
    installed = await installPackage();
    // Downloads the pinned Node, while there is a network.
    await installed.run('npx', 'triptych', 'node', '--version');
    operator = await KubernetesOperator.create({
      TRIPTYCH_CACHE: installed.environment['TRIPTYCH_CACHE'],
      PATH: `${installed.project}/node_modules/.bin:${installed.environment['PATH']}`,
      ...isolatedAwsEnvironment(`http://${S3.address}`),
      AWS_REGION: 'eu-west-1',
      AWS_ACCESS_KEY_ID: S3.id,
      AWS_SECRET_ACCESS_KEY: S3.secret,
    });
    cluster = operator.cluster;
    await operator.start([IMAGES.sandbox, IMAGES.release].map((image) => archiveOf(images, image)));

    const { control } = cluster;
    mkdirSync(path.join(control.directory, 'buckets/my-bucket'), { recursive: true });
    control.start('versitygw', '-q', '--port', S3.address, '--access', S3.id, '--secret', S3.secret, 'posix', 'buckets');
    operator.copyManifests();
  }, 3_600_000);

  afterAll(async () => {
    await operator?.destroy();
    installed?.remove();
  });

  it('install', async () => {
    expect(await operator.install()).toContain('survives the loss of any zone');
    await operator.expectUnnoticed('Connect after the install', () => connectMachine('films', 'triptych status'));
  });

  it('upgrade', async () => {
    await cluster.importImage(archiveOf(images, IMAGES.nextRelease));
    operator.edit(`newTag: ${IMAGES.release.split(':')[1]}`, '$&-next');
    // The backup needs a restart too.
    await createBucketSecret();
    await operator.expectUnnoticed('Upgrade', () => operator.restartZones());
    expect(new Set(await operator.podsWith('spec.containers[0].image'))).toEqual(new Set([IMAGES.nextRelease]));
  });

  it('scale up and down', async () => {
    await forwardPort();
    let members = '';
    const up = await operator.measure('Scale up', async () => {
      await run(`${block('--replicas 2')}kubectl wait pod/store-b-1 --for=condition=Ready --timeout 2m`);
      members = await run('triptych members');
    });
    const down = await operator.measure('Scale down', () => run(block('--replicas 1')));
    expect(members).toContain('store-b-1');
    expect(await operator.podsWith('metadata.name')).toEqual(['store-a-0', 'store-b-0', 'store-c-0']);
    await expectNoFailures([up, down].flatMap((failed) => Object.values(failed).flat()));
  });

  it('drain a node', () =>
    operator.expectUnnoticed('Drain a node', async () => {
      const drain = block('kubectl drain').replace('ZONE', 'zone-b').replace('NODE', 'node-b');
      expect(await run(`${drain}kubectl uncordon node-b`)).toContain('store-b-0 evicted');
    }));

  it("a node's power loss, and then a second one", async () => {
    // A pod that has just moved is ready before every peer has resolved its new address.
    await operator.runInPod('triptych ok-to-stop zone-c --wait 5m');
    let firstMs = Infinity;
    const { HAProxy: failures } = await operator.measure("A node's power loss", async () => {
      firstMs = Date.now();
      await cluster.powerOff('node-c');
      await expect.poll(operator.readiness, PATIENCE).toEqual(['True', 'True', 'False']);
      await cluster.powerOn('node-c');
    });
    const late = failures.filter(({ fromMs }) => fromMs > firstMs + FAILOVER_MS);
    console.log(
      `HAProxy's last failed request began ${Math.max(firstMs, ...failures.map(({ fromMs }) => fromMs)) - firstMs} ms after the loss`,
    );

    await Promise.all([cluster.powerOff('node-b'), cluster.powerOff('node-c')]);
    try {
      await expect.poll(operator.readiness, PATIENCE).toEqual(['True', 'False', 'False']);
      for (const url of [operator.balancer.url, operator.serviceUrl]) {
        const read = async (consistency: string) => (await operator.users.read(url, 'user-0', { consistency })).status;
        // The Service drops an endpoint a moment after its pod has become unready.
        await expect
          .poll(() => Promise.all(['one', 'one', 'one', 'quorum'].map(read)), { timeout: 30_000, message: url })
          .toEqual([200, 200, 200, 503]);
      }
    } finally {
      for (const node of ['node-b', 'node-c'] as const) await cluster.powerOn(node);
    }
    await operator.untilBalanced();
    await operator.expectStored();
    await expectNoFailures(late);
  });

  it('install your own gateway', async () => {
    await cluster.importImage(archiveOf(images, IMAGES.gateway));
    await operator.runInPod(
      scriptWith('extend/ship', '--application').replace(/--write \S+/, '--write favorites,not-interested'),
    );
    await operator.installGateway();
    expect(await operator.runInPod('triptych status')).toContain('3 replicas');
  });

  it('roll out your own gateway', async () => {
    await cluster.importImage(archiveOf(images, IMAGES.nextGateway));
    await operator.expectUnnoticed('Roll out', () => operator.rollOut(IMAGES.nextGateway));
    expect((await operator.runInPod('triptych status')).match(/my-gateway@0\.0\.2/g)).toHaveLength(3);
  });

  it('a broken gateway receives no requests, and is rolled back', async () => {
    await cluster.importImage(archiveOf(images, IMAGES.brokenGateway));
    await operator.expectUnnoticed('Broken rollout and rollback', async () => {
      await expect(operator.rollOut(IMAGES.brokenGateway)).rejects.toThrow('timed out');
      await operator.rollOut(IMAGES.nextGateway);
    });
  });

  it('back up, and restore into a new cluster', async () => {
    await forwardPort();
    const before = [...operator.users.added];
    const backup = await operator.measure('Back up', async () => {
      await run(/^triptych backup .*/m.exec(block('triptych-environment'))![0]);
      await expect.poll(() => run('triptych status'), PATIENCE).toMatch(/last backup: .* ago/);
    });

    await run('kubectl delete namespace triptych my-gateway');
    operator.edit('TRIPTYCH_CLUSTER_ID=films', 'TRIPTYCH_CLUSTER_ID=restored');
    setVariable('TRIPTYCH_AWAIT_RESTORE=on');
    await operator.install(INSTALL.replace(/.*triptych status.*/, ''));
    await connectMachine('restored', '');
    expect(await operator.readiness()).not.toContain('True');
    await run(`TRIPTYCH_CONTEXT=restored ${block('triptych restore')}`);
    await operator.untilBalanced();
    operator.users.added = before;
    await operator.expectStored();
    await expectNoFailures(Object.values(backup).flat());
  });

  it('change the workers', async () => {
    setVariable('TRIPTYCH_WORKERS=2');
    await operator.expectUnnoticed('Change of workers', () => operator.restartZones());
    const status = await operator.runInPod('triptych status --json');
    expect(new Set(status.match(/"store-.-0-w2"/g)).size).toBe(3);
    await operator.expectStored();
  });
});
