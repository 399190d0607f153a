/** deploy/kubernetes on a real API server. The pods that it describes then run on hosts that are network namespaces. */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { storeConfiguration } from '@app/environment';
import { checkLayout } from '@app/store';
import { systemClock } from '@app/time';
import { fetch } from 'undici';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { IdentityProvider } from '../../../apps/gateway/src/testing/identity-provider.js';
import { lacks } from '../../support/capability.js';
import { Dialer } from '../../support/hosts/dialer.js';
import { HostNetwork, whyNoNamespaces } from '../../support/hosts/host-network.js';
import { startKubernetesApi, whyNoKubernetes, type KubernetesApi } from '../../support/kubernetes-api.js';
import { eventually } from '../../support/local-cluster.js';
import { untilServed } from '../../support/patient-requests.js';
import { environmentOf } from '../../support/own-cluster.js';

const NAMESPACE = 'films';
const PROGRAMS = path.resolve('dist/apps');

let directory: string;
let api: KubernetesApi;
let applied: { readonly stdout: string; readonly stderr: string };
/** The objects as the API server has stored them, with all defaults. */
let objects: any[];

let hasControllers = false;
function startControllers(): void {
  if (!hasControllers) api.startControllers();
  hasControllers = true;
}

const all = (kind: string): any[] => objects.filter((object) => object.kind === kind);
const containerOf = (set: any): any => set.spec.template.spec.containers[0];

/** Returns the pod that the StatefulSet controller would create. */
function podOf({ metadata, spec }: any, ordinal = 0): any {
  const name = `${metadata.name}-${ordinal}`;
  const claims = spec.volumeClaimTemplates.map(({ metadata: claim }: any) => ({
    name: claim.name,
    persistentVolumeClaim: { claimName: `${claim.name}-${name}` },
  }));
  const volumes = [...spec.template.spec.volumes, ...claims];
  return structuredClone({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: metadata.namespace, labels: spec.template.metadata.labels },
    spec: { ...spec.template.spec, hostname: name, subdomain: spec.serviceName, volumes },
  });
}

/** Returns the variables that the kubelet would give to the pod's container. */
function variablesOf({ metadata, spec }: any): Record<string, string> {
  const [{ env, envFrom }] = spec.containers;
  const variables = { ...all('ConfigMap').find((map) => map.metadata.name === envFrom[0].configMapRef.name).data };
  const fields: Record<string, string> = {
    'metadata.name': metadata.name,
    'metadata.namespace': metadata.namespace,
    "metadata.labels['zone']": metadata.labels.zone,
  };
  for (const { name, value, valueFrom } of env)
    variables[name] =
      value?.replaceAll(/\$\((\w+)\)/g, (whole: string, other: string) => variables[other] ?? whole) ??
      fields[valueFrom.fieldRef.fieldPath];
  return variables;
}

const dnsNameOf = ({ spec }: any): string => `${spec.hostname}.${spec.subdomain}.${NAMESPACE}.svc.cluster.local.`;

const SECRETS = { 'cluster.secret': randomBytes(32).toString('hex'), 'admin.token': randomBytes(32).toString('hex') };

/** Does the kubelet's work: runs the container's command on a host of its own. Its volumes are below the host's directory. */
async function startPod(network: HostNetwork, pod: any, provider: IdentityProvider) {
  const [{ command, ports, readinessProbe, volumeMounts }] = pod.spec.containers;
  const host = await network.add(dnsNameOf(pod), environmentOf({}));
  const mounts: string[] = volumeMounts.map(({ mountPath }: any) => mountPath);
  const mounted = (text: string): string => text.replaceAll(new RegExp(`(?<=^| )(?=${mounts.join('|')})`, 'g'), host.directory);
  const write = (file: string, text: string, mode = 0o644) => writeFileSync(path.join(host.directory, file), text, { mode });
  for (const mount of mounts) mkdirSync(mounted(mount), { recursive: true });
  for (const [name, value] of Object.entries(SECRETS)) write(`secrets/${name}`, value);
  write('keys.json', provider.keySet);
  write(
    'triptych',
    `#!/bin/sh\n[ "$1" = serve ] && exec node ${PROGRAMS}/server/main.js\nexec node ${PROGRAMS}/cli/main.js "$@"\n`,
    0o755,
  );
  host.environment = environmentOf({
    ...Object.fromEntries(Object.entries(variablesOf(pod)).map(([name, value]) => [name, mounted(value)])),
    TRIPTYCH_AUTH_KEYS: path.join(host.directory, 'keys.json'),
    TRIPTYCH_FAULTS: 'on',
    PATH: [host.directory, path.dirname(process.execPath), process.env['PATH']].join(path.delimiter),
  });
  const container = host.start(...command.map(mounted));
  const { dispatcher } = new Dialer(host);
  const { containerPort } = ports.find(({ name }: any) => name === readinessProbe.httpGet.port);
  const probe = `http://127.0.0.1:${containerPort}${readinessProbe.httpGet.path}`;
  const isReady = (): Promise<boolean> =>
    fetch(probe, { dispatcher }).then(
      ({ ok }) => ok,
      () => false,
    );
  const fillDisk = async (): Promise<void> => {
    const headers = { authorization: `Bearer ${SECRETS['admin.token']}`, 'content-type': 'application/json' };
    const request = { method: 'POST', headers, body: '{"disk":"full"}', dispatcher };
    expect((await fetch('http://127.0.0.1:4001/admin/faults', request)).ok).toBe(true);
  };
  return { host, isReady, fillDisk, output: () => container.output() };
}

describe.skipIf(lacks('kubernetes', whyNoKubernetes()))('deploy/kubernetes', () => {
  beforeAll(async () => {
    directory = mkdtempSync(path.join(tmpdir(), 'triptych-kubernetes-'));
    api = await startKubernetesApi(directory);
    const settings = path.join(directory, 'copy/kustomization.yaml');
    cpSync('deploy/kubernetes', path.dirname(settings), { recursive: true });
    writeFileSync(settings, readFileSync(settings, 'utf8').replace('namespace: triptych', `namespace: ${NAMESPACE}`));
    applied = await api.kubectl(['apply', '-k', 'copy']);
    const kinds = 'statefulsets,services,poddisruptionbudgets,configmaps,secrets';
    objects = JSON.parse((await api.kubectl(['get', kinds, '-n', NAMESPACE, '-o', 'json'])).stdout).items;
  });
  afterAll(async () => {
    await api?.stop();
    rmSync(directory, { recursive: true, force: true });
  });

  it('is installed by kubectl apply -k, in any namespace, without warnings and without a default secret', () => {
    expect(applied.stderr).toBe('');
    expect(applied.stdout.trim().split('\n')).toHaveLength(objects.length + 1);
    expect(all('StatefulSet').map(({ metadata }) => metadata.name)).toEqual(['store-a', 'store-b', 'store-c']);
    expect(all('Secret')).toEqual([]);
  });

  it('has pods that pass Pod Security restricted, which its namespace enforces', async () => {
    const items = all('StatefulSet').map((set) => podOf(set));
    await api.kubectl(['create', '-f', '-'], { apiVersion: 'v1', kind: 'List', items });
    const control = podOf(all('StatefulSet')[0], 1);
    delete control.spec.securityContext.seccompProfile;
    await expect(api.kubectl(['create', '-f', '-'], control)).rejects.toThrow('violates PodSecurity "restricted:latest"');
  });

  it('runs the image of this version from a named registry, in three different zones', () => {
    const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
    for (const set of all('StatefulSet')) expect(containerOf(set).image).toBe(`registry.example/triptych:${version}`);
    expect(
      new Set(all('StatefulSet').map(({ spec }) => spec.template.spec.nodeSelector['topology.kubernetes.io/zone'])).size,
    ).toBe(3);
  });

  it('accepts the manifests of your own gateway within Pod Security restricted', async () => {
    const flags = [
      '--dry-run=server',
      '-n',
      NAMESPACE,
      '-o',
      'json',
      '-f',
      path.resolve('examples/new-app/deploy/kubernetes.yaml'),
    ];
    const { stdout, stderr } = await api.kubectl(['apply', ...flags]);
    const pods = JSON.parse(stdout).items.flatMap(({ metadata: { name }, spec: { template } }: any) =>
      template ? { apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec: template.spec } : [],
    );
    expect([new Set(pods.map(({ spec }: any) => JSON.stringify(spec.nodeSelector))).size, stderr]).toEqual([3, '']);
    await api.kubectl(['create', '--dry-run=server', '-n', NAMESPACE, '-f', '-'], {
      apiVersion: 'v1',
      kind: 'List',
      items: pods,
    });
  });

  it('lists members that survive the loss of a zone, under fully qualified names', () => {
    const pods = all('StatefulSet').map((set) => podOf(set));
    const stores = pods.map((pod) => storeConfiguration(variablesOf(pod)));
    const running = stores.map(({ nodeId, zone, wirePort }, at) => ({
      node: nodeId,
      zone,
      host: dnsNameOf(pods[at]),
      port: wirePort,
    }));
    for (const { members, seeds, replicationFactor, survive } of stores) {
      expect([survive, checkLayout(members, replicationFactor, survive)]).toEqual(['zone', { ok: true }]);
      expect(members).toMatchObject(running);
      expect(seeds).toEqual(running.map(({ host, port }) => ({ host, port })));
    }
  });

  it('finds the data of the manifests of 0.2.0', () => {
    const pod = podOf(all('StatefulSet')[0]);
    expect(pod.metadata.labels).toEqual({ app: 'triptych-store', zone: 'zone-a' });
    expect(pod.spec.volumes).toContainEqual({ name: 'data', persistentVolumeClaim: { claimName: 'data-store-a-0' } });
    expect(pod.spec.containers[0].volumeMounts).toContainEqual({ name: 'data', mountPath: '/data' });
    expect(storeConfiguration(variablesOf(pod))).toMatchObject({ nodeId: 'store-a-0', dataDirectory: '/data/store' });
  });

  it('never stops two zones at once, and gives a pod time to drain and an hour to recover', () => {
    const selectors = [
      ...all('Service').map(({ spec }) => spec.selector),
      all('PodDisruptionBudget')[0].spec.selector.matchLabels,
    ];
    expect(all('PodDisruptionBudget')).toMatchObject([{ spec: { maxUnavailable: 1 } }]);
    for (const set of all('StatefulSet')) {
      const pod = podOf(set);
      for (const selector of selectors) expect(pod.metadata.labels).toMatchObject(selector);
      expect(set.spec.updateStrategy.type).toBe('OnDelete');
      expect(pod.spec.terminationGracePeriodSeconds * 1_000).toBeGreaterThanOrEqual(
        Number(variablesOf(pod)['TRIPTYCH_DRAIN_MS']) + 45_000,
      );
      const { periodSeconds, failureThreshold } = containerOf(set).startupProbe;
      expect(periodSeconds * failureThreshold).toBe(3_600);
    }
  });

  it('lets pods find each other while none is ready, and restarts none for not being ready', () => {
    const live = { httpGet: { path: '/health/live' } };
    for (const set of all('StatefulSet')) {
      const service = all('Service').find(({ metadata }) => metadata.name === set.spec.serviceName);
      expect(service.spec).toMatchObject({ clusterIP: 'None', publishNotReadyAddresses: true });
      expect(containerOf(set)).toMatchObject({ livenessProbe: live, startupProbe: live });
    }
  });

  it.skipIf(lacks('namespaces', whyNoNamespaces()))(
    'starts a cluster with TLS, access control and metrics, which serves reads once all its volumes are full',
    { timeout: 360_000 },
    async () => {
      const network = await HostNetwork.create(mkdtempSync(path.join(directory, 'pods-')));
      onTestFinished(() => network.destroy());
      const [first, ...others] = all('StatefulSet').map((set) => podOf(set));
      const provider = await IdentityProvider.withKey(systemClock);
      const { host, isReady, fillDisk, output } = await startPod(network, first, provider);
      expect(await isReady()).toBe(false);
      const pods = await Promise.all(others.map((pod) => startPod(network, pod, provider)));
      // As with `kubectl exec`.
      const status = await host.start('triptych', 'status', '--wait', '2m').ended;
      expect(status.output, output()).toContain('verdict: survives the loss of any zone');
      for (const pod of [{ isReady }, ...pods]) await eventually(pod.isReady, 30_000, 'the readiness probe succeeds');

      const { dispatcher } = new Dialer(host);
      const get = (port: string, route: string) => {
        const { containerPort } = containerOf(all('StatefulSet')[0]).ports.find(({ name }: any) => name === port);
        return fetch(`http://${pods[1]!.host.name}:${containerPort}${route}`, { dispatcher });
      };
      expect((await get('http', '/v1/users/ann/favorites')).status).toBe(401);
      expect((await get('metrics', '/health/live')).status).toBe(200);
      for (const port of ['metrics', 'gateway-metrics'])
        expect(await (await get(port, '/metrics')).text()).toContain('triptych_tls_');

      const headers = { authorization: `Bearer ${await provider.tokenFor('ann')}` };
      const send = (method: string, film = '') =>
        fetch(`http://${host.name}:3000/v1/users/ann/favorites${film}`, { method, headers, dispatcher });
      // Unlike hosts, these pods read the token secret from a file, and have no shared variables.
      const { stdout: credential } = await host.start(...'triptych invite --application shop --read favorites'.split(' ')).ended;
      const accessControl = Object.entries(host.environment).filter(([name]) => name.startsWith('TRIPTYCH_AUTH_'));
      const variables = { TRIPTYCH_CREDENTIAL: credential, TRIPTYCH_ZONE: 'zone-a', TMPDIR: directory };
      const shop = await network.add('shop.example', environmentOf({ ...variables, ...Object.fromEntries(accessControl) }));
      const replica = shop.start(process.execPath, `${PROGRAMS}/gateway/main.js`);
      const readAtShop = (list: string) =>
        fetch(`http://shop.example:3000/v1/users/ann/${list}`, { headers, dispatcher }).then(
          (response) => response.status,
          () => replica.output(),
        );
      await expect
        .poll(() => Promise.all(['favorites', 'ratings'].map(readAtShop)), { timeout: 60_000, interval: 500 })
        .toEqual([200, 403]);
      expect((await host.start('triptych', 'audit').ended).stdout).toContain('enrolled as a gateway with the admin token');
      await replica.stop();

      const readiness = () => Promise.all([{ isReady }, ...pods].map((pod) => pod.isReady()));
      // While the other two accept writes, the disruption budget must count the read-only pod as unavailable.
      await fillDisk();
      expect((await untilServed(() => send('PUT', '/alien-1979'))).ok).toBe(true);
      await expect.poll(readiness, { timeout: 30_000 }).toEqual([false, true, true]);
      for (const pod of pods) await pod.fillDisk();
      const isFull = async () => (await send('PUT', '/heat-1995'), (await get('metrics', '/health/ready')).status === 503);
      await eventually(isFull, 30_000, 'the last node is read-only');
      await expect.poll(readiness, { timeout: 30_000 }).toEqual([true, true, true]);
      expect(await (await untilServed(() => send('GET'))).text()).toContain('alien-1979');
    },
  );

  // A store node is ready only with a quorum, which can include the second pods of the zones. Here, no pod ever becomes ready.
  it('creates all pods of a scaled zone at once, also after the documented change from ordered pods', async () => {
    const kubectl = async (...args: string[]) => (await api.kubectl(['-n', NAMESPACE, ...args])).stdout;
    const podsOf = async () => JSON.parse(await kubectl('get', 'pods', '-o', 'json')).items as any[];
    const names = async () => (await podsOf()).map(({ metadata }) => metadata.name);
    const scaled = ['a-0', 'a-1', 'b-0', 'b-1', 'c-0', 'c-1'].map((name) => `store-${name}`);
    startControllers();
    await kubectl('scale', 'statefulset', '--all', '--replicas=2');
    await kubectl('delete', 'pods', '--all', '--wait=false');
    await expect.poll(names, { timeout: 60_000, interval: 500 }).toEqual(scaled);

    const uids = async () => (await podsOf()).map(({ metadata }) => metadata.uid);
    const before = await uids();
    const [, annotate, get, from, to, replace] =
      /kubectl (annotate .*)\nkubectl (.*) \| sed s\/(\w+)\/(\w+)\/ \| kubectl (.*)/.exec(readFileSync('CHANGELOG.md', 'utf8')) ??
      [];
    const recreate = async (policy: string, into: string) => {
      await kubectl(...annotate!.split(' '));
      const sets = (await kubectl(...get!.split(' '))).replaceAll(policy, into);
      await api.kubectl(['-n', NAMESPACE, ...replace!.split(' ')], JSON.parse(sets));
    };
    const base = path.join(directory, 'copy/base/statefulset.yaml');
    const current = readFileSync(base, 'utf8');
    const apply = (manifest: string) => (writeFileSync(base, manifest), api.kubectl(['apply', '-k', 'copy']));
    await recreate(to!, from!);
    await apply(current.replace('podManagementPolicy: Parallel', ''));

    await expect(apply(current)).rejects.toThrow(/Forbidden|immutable/);
    await recreate(from!, to!);
    await apply(current);
    const replicas = () => kubectl('get', 'statefulsets', '-o', 'jsonpath={.items[*].spec.replicas} {.items[*].status.replicas}');
    await expect.poll(replicas, { timeout: 60_000, interval: 500 }).toBe('2 2 2 2 2 2');
    expect(await uids()).toEqual(before);
  });

  it("accepts the guide's kubectl commands as written, in order", async () => {
    startControllers();
    const cwd = path.join(directory, 'guide');
    cpSync('deploy/kubernetes', cwd, { recursive: true });
    cpSync(path.join(directory, 'controllers.json'), path.join(directory, 'guide.json'));
    const blocks = [...readFileSync('docs/operate/kubernetes.md', 'utf8').matchAll(/```sh\n([^]*?)```/g)].map(
      ([, block]) => block!,
    );
    const script = [
      readFileSync('test/system/deploy/without-kubelet.sh', 'utf8'),
      ...blocks.filter((block) => block.includes('kubectl')),
    ];
    const env = { PATH: process.env['PATH'], HOME: directory, KUBECONFIG: path.join(directory, 'guide.json') };
    const { stdout } = await promisify(execFile)('bash', ['-ec', script.join('\n')], { cwd, env });
    expect(stdout).toContain('evicting pod triptych/store-a-0');
    for (const zone of ['a', 'b', 'c']) expect(stdout).toContain(`pod "store-${zone}-0" deleted`);
  });
});
