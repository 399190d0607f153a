/**
 * Follows the commands of kubernetes.md and ship.md on three real kubelets, under clients that never repeat a request. Each test
 * continues with the cluster that the previous one has left.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import path from 'node:path';
import { systemClock } from '@app/time';
import { fetch } from 'undici';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { IdentityProvider } from '../../../apps/gateway/src/testing/identity-provider.js';
import { isolatedAwsEnvironment } from '../../../libs/data-tools/backup/testing/s3-server.js';
import { lacks } from '../../support/capability.js';
import { expectServed, type FailedRequest } from '../../support/failed-requests.js';
import { Dialer } from '../../support/hosts/dialer.js';
import type { RunningCommand } from '../../support/hosts/host.js';
import { type InstalledPackage, installPackage } from '../../support/installed-package.js';
import { CONTROL_IP, KubeletCluster, NODES, whyNoKubelets } from '../../support/kubelets/kubelet-cluster.js';
import { startLoad } from '../../support/kubelets/plain-load.js';
import { oncePerRun } from '../../support/once-per-run.js';
import { archiveOf, buildImages, IMAGES } from './guide-images.js';

const BALANCER = 'http://127.0.0.1:8080';
const S3 = { address: `${CONTROL_IP}:7070`, id: 'test', secret: 'test-secret' };
const PATIENCE = { timeout: 300_000, interval: 1_000 };
/** HAProxy needs three failed checks, a second apart. */
const FAILOVER_MS = 10_000;

const BLOCKS = ['operate/kubernetes.md', 'extend/ship.md'].flatMap((page) =>
  [...readFileSync(`docs/${page}`, 'utf8').matchAll(/```sh\n([^]*?)```/g)].map(([, block]) => block!),
);

let directory: string;
let images: string;
let installed: InstalledPackage;
let cluster: KubeletCluster;
let dialer: Dialer;
let serviceUrl: string;
let forwarding: RunningCommand | undefined;
const tokens = new Map<string, string>();
const added: string[] = [];
const table = ['| Procedure | Through | Sent | Failed | Slowest (ms) | Load average |', '|---|---|---|---|---|---|'];

/** Returns the only block of commands in the guides that contains `text`. */
function block(text: string): string {
  const found = BLOCKS.filter((one) => one.includes(text));
  expect(found, text).toHaveLength(1);
  return found[0]!;
}

/** Runs commands on the operator's machine, and returns their output. Every line must succeed, also if it is a list with `&&`. */
async function run(script: string): Promise<string> {
  const checked = script.replace(/^kubectl .* && .*$/gm, '$& || exit');
  const { code, output } = await cluster.control.start('bash', '-ec', `cd manifests\n${checked}`).ended;
  expect(code, `${script}\n${output}`).toBe(0);
  return output;
}

function editKustomization(from: string, to: string): void {
  const file = path.join(cluster.control.directory, 'manifests/kustomization.yaml');
  const text = readFileSync(file, 'utf8');
  expect(text).toContain(from);
  writeFileSync(file, text.replace(from, to));
}
const setVariable = (line: string): void => editKustomization('literals:\n', `literals:\n      - ${line}\n`);

const podsWith = async (field: string): Promise<string[]> =>
  (await run(`kubectl get pod -l app=triptych-store -o jsonpath='{.items[*].${field}}'`)).split(' ');
const readiness = (): Promise<string[]> => podsWith('status.conditions[?(@.type=="Ready")].status');
const untilReady = (): Promise<void> =>
  expect.poll(readiness, PATIENCE).toSatisfy((all: string[]) => all.length >= 3 && all.every((one) => one === 'True'));
const restartZones = (): Promise<string> => run(block('ok-to-stop zone-a'));

/** Writes the manifests of the team's gateway. The identity provider's keys are beside its credential. */
function writeGatewayManifests(image: string): void {
  const text = readFileSync('examples/new-app/deploy/kubernetes.yaml', 'utf8')
    .replaceAll('new-app', 'my-gateway')
    .replace(IMAGES.gateway, image)
    .replace('https://id.example/.well-known/jwks.json', '/secrets/keys.json');
  mkdirSync(path.join(cluster.control.directory, 'manifests/deploy'), { recursive: true });
  writeFileSync(path.join(cluster.control.directory, 'manifests/deploy/kubernetes.yaml'), text);
}

function rollOut(image: string): Promise<string> {
  writeGatewayManifests(image);
  return run(block('create namespace my-gateway').split('\n').slice(2).join('\n'));
}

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

async function expose(): Promise<void> {
  await run(block('patch service'));
  serviceUrl = `http://${await run('kubectl get service triptych -o jsonpath={.spec.clusterIP}')}`;
}

const get = (url: string, route: string, user: string, headers: object = {}) =>
  fetch(url + route, {
    headers: { authorization: `Bearer ${tokens.get(user)}`, ...headers },
    dispatcher: dialer.dispatcher,
    signal: AbortSignal.timeout(5_000),
  });

/** Waits until the load balancer uses every zone. */
async function untilBalanced(): Promise<void> {
  await untilReady();
  const gateways = new Set<string>();
  const ask = async (): Promise<number> => {
    const response = await fetch(`${BALANCER}/health/ready`, { dispatcher: dialer.dispatcher });
    const { zone } = (await response.json()) as { zone: string };
    return response.ok ? gateways.add(zone).size : 0;
  };
  await expect.poll(ask, { ...PATIENCE, interval: 200 }).toBe(3);
}

/** Runs a procedure under load, adds it to the table, and returns the failed requests. */
async function measure(name: string, procedure: () => Promise<unknown>): Promise<Record<'HAProxy' | 'Service', FailedRequest[]>> {
  await untilBalanced();
  const loads = { HAProxy: startLoad(dialer, BALANCER, tokens), Service: startLoad(dialer, serviceUrl, tokens) };
  const failed: Record<keyof typeof loads, FailedRequest[]> = { HAProxy: [], Service: [] };
  try {
    await procedure();
    await untilBalanced();
  } finally {
    for (const through of ['HAProxy', 'Service'] as const) {
      const { sent, failures, slowestMs, added: routes } = await loads[through]();
      added.push(...routes);
      failed[through].push(...failures);
      table.push(`| ${[name, through, sent, failures.length, slowestMs, loadavg()[0]!.toFixed(0)].join(' | ')} |`);
    }
    console.log(table.slice(-2).join('\n'));
  }
  return failed;
}

async function expectUnnoticed(name: string, procedure: () => Promise<unknown>): Promise<void> {
  await expectServed(Object.values(await measure(name, procedure)).flat());
}

async function expectStored(routes: readonly string[]): Promise<void> {
  const stored = new Set<string>();
  for (const user of tokens.keys()) {
    const list = `/v1/users/${user}/favorites`;
    const read = async (): Promise<any> => {
      const response = await get(BALANCER, `${list}?limit=500`, user, { consistency: 'quorum' });
      expect(response.status).toBe(200);
      return response.json();
    };
    for (const { filmId } of (await vi.waitFor(read, PATIENCE)).items) stored.add(`${list}/${filmId}`);
  }
  expect(routes.length).toBeGreaterThan(0);
  expect(routes.filter((route) => !stored.has(route))).toEqual([]);
}

const createBucketSecret = (): Promise<string> => {
  const endpoint = `--from-literal=AWS_ENDPOINT_URL_S3=http://${S3.address} --from-literal=AWS_EC2_METADATA_DISABLED=true`;
  const [create] = block('triptych-environment').split('\ntriptych ');
  return run(`${create!.replace('...', S3.id).replace('...', S3.secret)} ${endpoint}`);
};

function whyNot(): string | null {
  const missing = ['buildah', 'mmdebstrap', 'haproxy', 'versitygw'].find((name) => spawnSync('which', [name]).status !== 0);
  return whyNoKubelets() ?? (missing === undefined ? null : `${missing} not found`);
}

describe.skipIf(lacks('kubelets', whyNot()))('the Kubernetes guides on real kubelets', () => {
  beforeAll(async () => {
    images = await oncePerRun('images', buildImages);
    installed = await installPackage();
    // Downloads the pinned Node, while there is a network.
    await installed.run('npx', 'triptych', 'node', '--version');
    directory = mkdtempSync(path.join(tmpdir(), 'triptych-kubelets-'));
    cluster = await KubeletCluster.create(directory, {
      TRIPTYCH_CACHE: installed.environment['TRIPTYCH_CACHE'],
      PATH: `${installed.project}/node_modules/.bin:${installed.environment['PATH']}`,
      ...isolatedAwsEnvironment(`http://${S3.address}`),
      AWS_REGION: 'eu-west-1',
      AWS_ACCESS_KEY_ID: S3.id,
      AWS_SECRET_ACCESS_KEY: S3.secret,
    });
    await cluster.start([IMAGES.sandbox, IMAGES.release].map((image) => archiveOf(images, image)));

    const { control } = cluster;
    dialer = new Dialer(control);
    mkdirSync(path.join(control.directory, 'buckets/my-bucket'), { recursive: true });
    control.start('versitygw', '-q', '--port', S3.address, '--access', S3.id, '--secret', S3.secret, 'posix', 'buckets');
    const gateways = NODES.map((node) => `GATEWAY_${node.at(-1)!.toUpperCase()}=${node}:30080`);
    control.start(
      'env',
      `BALANCER=${new URL(BALANCER).host}`,
      ...gateways,
      'haproxy',
      '-db',
      '-f',
      path.resolve('deploy/haproxy.cfg'),
    );

    // The identity provider's keys come from a file, beside the key files.
    cpSync('deploy/kubernetes', path.join(control.directory, 'manifests'), { recursive: true });
    const provider = await IdentityProvider.withKey(systemClock);
    for (let i = 0; i < 100; i++) tokens.set(`user-${i}`, await provider.tokenFor(`user-${i}`, { expiresInS: 4 * 3_600 }));
    writeFileSync(path.join(control.directory, 'manifests/keys.json'), provider.keySet);
    const sources = [{ secret: { name: 'triptych' } }, { configMap: { name: 'issuer' } }];
    const mount = [{ op: 'replace', path: '/spec/template/spec/volumes/0', value: { name: 'secrets', projected: { sources } } }];
    editKustomization('configMapGenerator:\n', '$&  - { name: issuer, files: [keys.json] }\n');
    editKustomization('\npatches:\n', `$&  - { target: { kind: StatefulSet }, patch: '${JSON.stringify(mount)}' }\n`);
    editKustomization('https://id.example/.well-known/jwks.json', '/secrets/keys.json');
  }, 3_600_000);

  afterAll(async () => {
    console.log(table.join('\n'));
    await cluster?.destroy();
    installed?.remove();
    if (directory !== undefined) rmSync(directory, { recursive: true, force: true });
  });

  it('install', async () => {
    expect(await run(block('create secret generic triptych \\'))).toContain('survives the loss of any zone');
    await expose();
    await expectUnnoticed('Connect after the install', () => connectMachine('films', 'triptych status'));
  });

  it('upgrade', async () => {
    await cluster.importImage(archiveOf(images, IMAGES.nextRelease));
    editKustomization(`newTag: ${IMAGES.release.split(':')[1]}`, '$&-next');
    // The backup needs a restart too.
    await createBucketSecret();
    await expectUnnoticed('Upgrade', restartZones);
    expect(new Set(await podsWith('spec.containers[0].image'))).toEqual(new Set([IMAGES.nextRelease]));
  });

  it('scale up and down', async () => {
    await forwardPort();
    let members = '';
    const up = await measure('Scale up', async () => {
      await run(`${block('--replicas 2')}kubectl wait pod/store-b-1 --for=condition=Ready --timeout 2m`);
      members = await run('triptych members');
    });
    const down = await measure('Scale down', () => run(block('--replicas 1')));
    expect(members).toContain('store-b-1');
    expect(await podsWith('metadata.name')).toEqual(['store-a-0', 'store-b-0', 'store-c-0']);
    await expectServed([up, down].flatMap((failed) => Object.values(failed).flat()));
  });

  it('drain a node', () =>
    expectUnnoticed('Drain a node', async () => {
      const drain = block('kubectl drain').replace('ZONE', 'zone-b').replace('NODE', 'node-b');
      expect(await run(`${drain}kubectl uncordon node-b`)).toContain('store-b-0 evicted');
    }));

  it("a node's power loss, and then a second one", async () => {
    // A pod that has just moved is ready before every peer has resolved its new address.
    await run('kubectl exec store-a-0 -- triptych ok-to-stop zone-c --wait 5m');
    let firstMs = Infinity;
    const { HAProxy: failures } = await measure("A node's power loss", async () => {
      firstMs = Date.now();
      await cluster.powerOff('node-c');
      await expect.poll(readiness, PATIENCE).toEqual(['True', 'True', 'False']);
      await cluster.powerOn('node-c');
    });
    const late = failures.filter(({ fromMs }) => fromMs > firstMs + FAILOVER_MS);
    console.log(
      `HAProxy's last failed request began ${Math.max(firstMs, ...failures.map(({ fromMs }) => fromMs)) - firstMs} ms after the loss`,
    );

    await Promise.all([cluster.powerOff('node-b'), cluster.powerOff('node-c')]);
    try {
      await expect.poll(readiness, PATIENCE).toEqual(['True', 'False', 'False']);
      for (const url of [BALANCER, serviceUrl]) {
        const read = async (consistency: string) =>
          (await get(url, '/v1/users/user-0/favorites', 'user-0', { consistency })).status;
        // The Service drops an endpoint a moment after its pod has become unready.
        await expect
          .poll(() => Promise.all(['one', 'one', 'one', 'quorum'].map(read)), { timeout: 30_000, message: url })
          .toEqual([200, 200, 200, 503]);
      }
    } finally {
      for (const node of ['node-b', 'node-c'] as const) await cluster.powerOn(node);
    }
    await untilBalanced();
    await expectStored(added);
    await expectServed(late);
  });

  it('install your own gateway', async () => {
    await cluster.importImage(archiveOf(images, IMAGES.gateway));
    writeGatewayManifests(IMAGES.gateway);
    await run(`kubectl exec store-a-0 -- ${block('--application')}`);
    await run(block('create namespace my-gateway').replace('--from-file ../credential', '$& --from-file keys.json'));
    serviceUrl = `http://${await run('kubectl -n my-gateway get service my-gateway -o jsonpath={.spec.clusterIP}')}`;
    expect(await run('kubectl exec store-a-0 -- triptych status')).toContain('3 replicas');
  });

  it('roll out your own gateway', async () => {
    await cluster.importImage(archiveOf(images, IMAGES.nextGateway));
    await expectUnnoticed('Roll out', () => rollOut(IMAGES.nextGateway));
    expect((await run('kubectl exec store-a-0 -- triptych status')).match(/my-gateway@0\.0\.2/g)).toHaveLength(3);
  });

  it('a broken gateway receives no requests, and is rolled back', async () => {
    await cluster.importImage(archiveOf(images, IMAGES.brokenGateway));
    await expectUnnoticed('Broken rollout and rollback', async () => {
      await expect(rollOut(IMAGES.brokenGateway)).rejects.toThrow('timed out');
      await rollOut(IMAGES.nextGateway);
    });
  });

  it('back up, and restore into a new cluster', async () => {
    await forwardPort();
    const before = [...added];
    const backup = await measure('Back up', async () => {
      await run(/^triptych backup .*/m.exec(block('triptych-environment'))![0]);
      await expect.poll(() => run('triptych status'), PATIENCE).toMatch(/last backup: .* ago/);
    });

    await run('kubectl delete namespace triptych my-gateway');
    editKustomization('TRIPTYCH_CLUSTER_ID=films', 'TRIPTYCH_CLUSTER_ID=restored');
    setVariable('TRIPTYCH_AWAIT_RESTORE=on');
    await run(block('create secret generic triptych \\').replace(/.*triptych status.*/, ''));
    await expose();
    await connectMachine('restored', '');
    expect(await readiness()).not.toContain('True');
    await run(`TRIPTYCH_CONTEXT=restored ${block('triptych restore')}`);
    await untilBalanced();
    await expectStored(before);
    added.splice(0, Infinity, ...before);
    await expectServed(Object.values(backup).flat());
  });

  it('change the workers', async () => {
    setVariable('TRIPTYCH_WORKERS=2');
    await expectUnnoticed('Change of workers', restartZones);
    const status = await run('kubectl exec store-a-0 -- triptych status --json');
    expect(new Set(status.match(/"store-.-0-w2"/g)).size).toBe(3);
    await expectStored(added);
  });
});
