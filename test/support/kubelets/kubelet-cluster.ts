/**
 * A Kubernetes cluster with a real kubelet in each of three zones. Every machine is a host of a `HostNetwork`, so the cluster cannot
 * reach the machine's network, and ends with the test. There is no registry, so images are imported from archives.
 */
import { execFile, spawnSync } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { vi } from 'vitest';
import { HostNetwork, whyNoNamespaces } from '../hosts/host-network.js';
import type { Host } from '../hosts/host.js';
import { childCgroups, ownCgroups, removeCgroup, whyNoCgroups } from './cgroups.js';

export const NODES = ['node-a', 'node-b', 'node-c'] as const;
export type NodeName = (typeof NODES)[number];
/** The image whose only process holds the namespaces of a pod. */
export const SANDBOX_IMAGE = 'registry.example/sandbox:1';
/** `HostNetwork` numbers its hosts in the order in which they were first added. */
export const CONTROL_IP = '192.0.2.1';

const ipOf = (node: NodeName): string => `192.0.2.${NODES.indexOf(node) + 2}`;
const podRangeOf = (node: NodeName): string => `10.64.${NODES.indexOf(node)}.0/24`;
const [POD_RANGE, SERVICE_RANGE] = ['10.64.0.0/16', '10.65.0.0/24'];
const CNI_PLUGINS = '/usr/lib/cni';
/** A volume is not reused after its claim has been deleted. */
const VOLUME_NAMES = ['first', 'second', 'third'];
const PATIENCE = { timeout: 300_000, interval: 1_000 };
const KUBERNETES = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kube-proxy', 'kubelet', 'kubectl'];

export function whyNoKubelets(): string | null {
  const missing = [...KUBERNETES, 'etcd', 'coredns', 'containerd', 'runc', 'iptables', `${CNI_PLUGINS}/bridge`].filter(
    (name) => spawnSync('sh', ['-c', `command -v ${name}`]).status !== 0,
  );
  return whyNoNamespaces() ?? whyNoCgroups() ?? (missing.length === 0 ? null : `${missing.join(', ')} not found`);
}

const flags = (values: Record<string, string | number>): string[] =>
  Object.entries(values).map(([name, value]) => `--${name}=${value}`);

export class KubeletCluster {
  readonly #nodes = new Map<NodeName, Host>();
  readonly #cgroups = childCgroups(ownCgroups(), `triptych-test-${process.pid}`);

  private constructor(
    private readonly directory: string,
    private readonly network: HostNetwork,
    /** Runs the control plane, and is also the operator's machine. It reaches pods, and Services through node-a. */
    readonly control: Host,
  ) {}

  /** Call `start` next, and `destroy` in any case. */
  static async create(directory: string, environment: NodeJS.ProcessEnv): Promise<KubeletCluster> {
    const network = await HostNetwork.create(directory);
    const control = await network.add('control', { ...environment, KUBECONFIG: path.join(directory, 'operator.json') });
    return new KubeletCluster(directory, network, control);
  }

  /** @param archives the images that the nodes start with, which must include `SANDBOX_IMAGE` */
  async start(archives: readonly string[]): Promise<void> {
    await this.#startControlPlane();
    for (const node of NODES) await this.powerOn(node);
    await this.control.shell(`${routesExcept(null)}; ip route add ${SERVICE_RANGE} via ${ipOf('node-a')}`);
    for (const archive of archives) await this.importImage(archive);
    writeFileSync(path.join(this.control.directory, 'volumes.json'), JSON.stringify(volumes()));
    await this.control.shell('kubectl create -f volumes.json');
    await this.#until(`kubectl wait --for=condition=Ready ${NODES.map((node) => `node/${node}`).join(' ')}`);
  }

  /** Stands in for a push to a registry. */
  async importImage(archive: string): Promise<void> {
    const importOn = (node: NodeName) =>
      promisify(execFile)('ctr', [
        `--address=${this.directory}/${node}/containerd.sock`,
        '-n=k8s.io',
        'images',
        'import',
        archive,
      ]);
    await Promise.all(NODES.map(importOn));
  }

  /** Boots a node, with the images and volumes that it had before. */
  async powerOn(node: NodeName): Promise<void> {
    const state = path.join(this.directory, node);
    if (!existsSync(state)) configureNode(node, state);
    const host = await this.network.add(node, {
      PATH: this.control.environment['PATH'],
      KUBECONFIG: path.join(this.directory, 'components.json'),
      NODE_IP: ipOf(node),
      ZONE: `eu-west-1${node.at(-1)}`,
      POD_RANGE,
    });
    this.#nodes.set(node, host);
    await host.shell(`${routesExcept(node)}; ip route add default via ${CONTROL_IP}`);
    const boot = host.start('bash', path.join(import.meta.dirname, 'node.sh'), node, state, ...childCgroups(this.#cgroups, node));
    await this.#until(`ctr --address ${state}/containerd.sock version`).catch((cause: unknown) => {
      throw new Error(`${node} did not boot: ${boot.output()}`, { cause });
    });
  }

  /** Pulls the cable first, so that no peer learns that a connection has closed. */
  async powerOff(node: NodeName): Promise<void> {
    const host = this.#nodes.get(node)!;
    await host.unplug();
    await host.destroy();
  }

  async destroy(): Promise<void> {
    await this.network.destroy();
    await vi.waitFor(() => this.#cgroups.forEach(removeCgroup), PATIENCE);
  }

  #until(script: string): Promise<void> {
    return vi.waitFor(() => this.control.shell(script), PATIENCE);
  }

  async #startControlPlane(): Promise<void> {
    const { control, directory } = this;
    const write = (name: string, text: string | Buffer): string => {
      writeFileSync(path.join(directory, name), text);
      return path.join(directory, name);
    };
    const run = (program: string, values: Record<string, string | number>): void =>
      void control.start('sh', '-c', `exec "$@" >${directory}/${program}.log 2>&1`, 'sh', program, ...flags(values));
    const token = randomUUID();
    const server = `https://${CONTROL_IP}:6443`;
    const access = JSON.stringify({
      'current-context': 'test',
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      clusters: [{ name: 'test', cluster: { server, 'certificate-authority': `${directory}/apiserver.crt` } }],
      users: [{ name: 'test', user: { token } }],
    });
    // The guide changes the operator's copy.
    write('operator.json', access);
    const kubeconfig = write('components.json', access);
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const accountKey = write('accounts.key', privateKey.export({ type: 'sec1', format: 'pem' }));

    run('etcd', { 'data-dir': `${directory}/etcd`, 'unsafe-no-fsync': 'true' });
    run('kube-apiserver', {
      'etcd-servers': 'http://127.0.0.1:2379',
      'advertise-address': CONTROL_IP,
      'cert-dir': directory,
      'token-auth-file': write('tokens.csv', `${token},admin,admin,system:masters\n`),
      'service-cluster-ip-range': SERVICE_RANGE,
      'service-account-issuer': server,
      'service-account-key-file': accountKey,
      'service-account-signing-key-file': accountKey,
      'kubelet-preferred-address-types': 'InternalIP',
    });
    await this.#until('kubectl get --raw /readyz');
    const single = { kubeconfig, 'leader-elect': 'false', 'secure-port': 0 };
    run('kube-scheduler', single);
    run('kube-controller-manager', { ...single, 'flex-volume-plugin-dir': `${directory}/plugins` });
    // kubeadm's clusters cache a name for 30 seconds too.
    run('coredns', {
      conf: write('Corefile', `cluster.local {\nkubernetes {\nkubeconfig ${kubeconfig}\nttl 30\n}\ncache 30\n}\n`),
    });
  }
}

const routesExcept = (own: NodeName | null): string =>
  NODES.flatMap((node) => (node === own ? [] : `ip route add ${podRangeOf(node)} via ${ipOf(node)}`)).join('; ');

/** No program lowers an OOM score, which would make the kernel kill the machine's own processes first. */
function configureNode(node: NodeName, state: string): void {
  for (const name of ['cni', ...VOLUME_NAMES.map((volume) => `lib/volumes/${volume}`)])
    mkdirSync(path.join(state, name), { recursive: true });
  const write = (name: string, value: object): void => writeFileSync(path.join(state, name), JSON.stringify(value));
  const bridge = {
    type: 'bridge',
    isDefaultGateway: true,
    hairpinMode: true,
    ipam: { type: 'host-local', subnet: podRangeOf(node) },
  };
  write('cni/pods.conflist', { cniVersion: '0.4.0', name: 'pods', plugins: [bridge] });
  write('kubelet.json', {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    containerRuntimeEndpoint: `unix://${state}/containerd.sock`,
    authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
    authorization: { mode: 'AlwaysAllow' },
    clusterDNS: [CONTROL_IP],
    clusterDomain: 'cluster.local',
    resolvConf: '',
    failCgroupV1: false,
    failSwapOn: false,
    oomScoreAdj: 0,
    volumePluginDir: `${state}/plugins`,
    // However full the machine's disk is, a node must keep its pods and images.
    evictionHard: { 'memory.available': '100Mi' },
    imageGCHighThresholdPercent: 100,
  });
  const runtime = `
    version = 2
    disabled_plugins = ["io.containerd.internal.v1.opt"]
    grpc = { address = "${state}/containerd.sock" }
    [plugins."io.containerd.grpc.v1.cri"]
    sandbox_image = "${SANDBOX_IMAGE}"
    restrict_oom_score_adj = true
    cni = { bin_dir = "${CNI_PLUGINS}", conf_dir = "${state}/cni" }`;
  writeFileSync(path.join(state, 'containerd.toml'), runtime);
}

/** The default storage class, whose volumes are directories on the nodes. */
function volumes(): object {
  const storageClass = {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: 'local', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
    provisioner: 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'WaitForFirstConsumer',
  };
  const volumeOf = (node: NodeName, name: string): object => ({
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: `${node}-${name}` },
    spec: {
      storageClassName: 'local',
      accessModes: ['ReadWriteOnce'],
      capacity: { storage: '10Gi' },
      local: { path: `/var/lib/volumes/${name}` },
      nodeAffinity: {
        required: {
          nodeSelectorTerms: [{ matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node] }] }],
        },
      },
    },
  });
  const items = [storageClass, ...NODES.flatMap((node) => VOLUME_NAMES.map((name) => volumeOf(node, name)))];
  return { apiVersion: 'v1', kind: 'List', items };
}
