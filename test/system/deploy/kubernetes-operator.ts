/** An operator's machine beside three real kubelets, with a copy of the manifests, a load balancer, and users who send requests. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import path from 'node:path';
import { fetch } from 'undici';
import { expect } from 'vitest';
import { expectNoFailures, type FailedRequest } from '../../support/failed-requests.js';
import { Balancer } from '../../support/hosts/balancer.js';
import { Dialer } from '../../support/hosts/dialer.js';
import { KubeletCluster, NODES, whyNoKubelets } from '../../support/kubelets/kubelet-cluster.js';
import { KEY_SET, ListUsers } from '../../support/load/list-users.js';
import { IMAGES } from './guide-images.js';
import { scriptWith } from './manual.js';

export const PATIENCE = { timeout: 300_000, interval: 1_000 };
const KEYS_URL = 'https://id.example/.well-known/jwks.json';

/** Returns the only block of commands in the Kubernetes guide that contains `text`. */
export const block = (text: string): string => scriptWith('operate/kubernetes', text);

export const INSTALL = block('create secret generic triptych \\');
const INSTALL_GATEWAY = scriptWith('extend/ship', 'create namespace my-gateway');

export function whyNoOperator(...programs: string[]): string | null {
  const missing = ['buildah', 'mmdebstrap', 'haproxy', ...programs].find((name) => spawnSync('which', [name]).status !== 0);
  return whyNoKubelets() ?? (missing === undefined ? null : `${missing} not found`);
}

export class KubernetesOperator {
  readonly dialer: Dialer;
  balancer: Balancer;
  users: ListUsers;
  /** The Service that was installed last. */
  serviceUrl = '';
  readonly #table = ['| Procedure | Through | Sent | Failed | Slowest (ms) | Load average |', '|---|---|---|---|---|---|'];

  private constructor(
    private readonly directory: string,
    readonly cluster: KubeletCluster,
  ) {
    this.dialer = new Dialer(cluster.control);
    this.users = new ListUsers(this.dialer, { list: 'favorites', keepsSessions: false });
  }

  /** Call `start` next, and `destroy` in any case. */
  static async create(environment: NodeJS.ProcessEnv): Promise<KubernetesOperator> {
    const directory = mkdtempSync(path.join(tmpdir(), 'triptych-kubelets-'));
    return new KubernetesOperator(directory, await KubeletCluster.create(directory, environment));
  }

  async start(archives: readonly string[]): Promise<void> {
    await this.cluster.start(archives);
    const gateways = NODES.map((node) => `${node}:30080`);
    this.balancer = new Balancer(this.cluster.control, 8_080, gateways);
  }

  async destroy(): Promise<void> {
    console.log(this.#table.join('\n'));
    await this.cluster.destroy();
    rmSync(this.directory, { recursive: true, force: true });
  }

  /** Runs commands beside the manifests, and returns their output. Every line must succeed, also if it is a list with `&&`. */
  async run(script: string): Promise<string> {
    const checked = script.replace(/^kubectl .* && .*$/gm, '$& || exit');
    const { code, output } = await this.cluster.control.start('bash', '-ec', `cd manifests\n${checked}`).ended;
    expect(code, `${script}\n${output}`).toBe(0);
    return output;
  }

  /** Like `run`, but the lines that begin with `triptych` run in a pod of the store. */
  runInPod(script: string): Promise<string> {
    return this.run(script.replace(/^triptych /gm, 'kubectl exec store-a-0 -- $&'));
  }

  /**
   * Replaces the copy of the manifests. The identity provider's keys come from a file, beside the key files.
   * @param root this clone, or the package of an earlier release
   */
  copyManifests(root = '.'): void {
    rmSync(this.#pathOf('.'), { recursive: true, force: true });
    cpSync(path.join(root, 'deploy/kubernetes'), this.#pathOf('.'), { recursive: true });
    writeFileSync(this.#pathOf('keys.json'), KEY_SET);
    const sources = [{ secret: { name: 'triptych' } }, { configMap: { name: 'issuer' } }];
    const mount = [{ op: 'replace', path: '/spec/template/spec/volumes/0', value: { name: 'secrets', projected: { sources } } }];
    this.edit('configMapGenerator:\n', '$&  - { name: issuer, files: [keys.json] }\n');
    this.edit('\npatches:\n', `$&  - { target: { kind: StatefulSet }, patch: '${JSON.stringify(mount)}' }\n`);
    this.edit(KEYS_URL, '/secrets/keys.json');
  }

  edit(from: string, to: string, file = 'kustomization.yaml'): void {
    const text = readFileSync(this.#pathOf(file), 'utf8');
    expect(text).toContain(from);
    writeFileSync(this.#pathOf(file), text.replace(from, to));
  }

  /** Installs the manifests behind the load balancer, and returns the output of `script`. */
  async install(script = INSTALL): Promise<string> {
    const output = await this.run(script);
    await this.run(block('patch service'));
    await this.#useService('triptych');
    return output;
  }

  restartZones(): Promise<string> {
    return this.run(block('ok-to-stop zone-a'));
  }

  /** Installs the team's gateway with the file `../credential`. The identity provider's keys are beside the credential. */
  async installGateway(): Promise<void> {
    this.#writeGatewayManifests(IMAGES.gateway);
    await this.run(INSTALL_GATEWAY.replace('--from-file ../credential', '$& --from-file keys.json'));
    await this.#useService('my-gateway');
  }

  rollOut(image: string): Promise<string> {
    this.#writeGatewayManifests(image);
    return this.run(INSTALL_GATEWAY.split('\n').slice(2).join('\n'));
  }

  /** Returns a field of each of the store's pods. */
  async podsWith(field: string): Promise<string[]> {
    return (await this.run(`kubectl get pod -l app=triptych-store -o jsonpath='{.items[*].${field}}'`)).split(' ');
  }

  readonly readiness = (): Promise<string[]> => this.podsWith('status.conditions[?(@.type=="Ready")].status');

  /** Waits until every pod is ready, and the load balancer uses every zone. */
  async untilBalanced(): Promise<void> {
    await expect
      .poll(this.readiness, PATIENCE)
      .toSatisfy((all: string[]) => all.length >= 3 && all.every((one) => one === 'True'));
    const zones = new Set<string>();
    const ask = async (): Promise<number> => {
      const response = await fetch(`${this.balancer.url}/health/ready`, { dispatcher: this.dialer.dispatcher });
      const { zone } = (await response.json()) as { zone: string };
      return response.ok ? zones.add(zone).size : 0;
    };
    await expect.poll(ask, { ...PATIENCE, interval: 200 }).toBe(3);
  }

  /** Runs a procedure under load, adds it to the table, and returns the failed requests. */
  async measure(name: string, procedure: () => Promise<unknown>): Promise<Record<'HAProxy' | 'Service', FailedRequest[]>> {
    await this.untilBalanced();
    const loads = { HAProxy: this.users.startLoad(this.balancer.url), Service: this.users.startLoad(this.serviceUrl) };
    const failed: Record<keyof typeof loads, FailedRequest[]> = { HAProxy: [], Service: [] };
    try {
      await procedure();
      await this.untilBalanced();
    } finally {
      for (const through of ['HAProxy', 'Service'] as const) {
        const { sent, failures, slowestMs } = await loads[through]();
        failed[through].push(...failures);
        this.#table.push(`| ${[name, through, sent, failures.length, slowestMs, loadavg()[0]!.toFixed(0)].join(' | ')} |`);
      }
      console.log(this.#table.slice(-2).join('\n'));
    }
    return failed;
  }

  /** A failed request fails the test, but does not end it, because later tests need its remaining steps. */
  async expectUnnoticed(name: string, procedure: () => Promise<unknown>): Promise<void> {
    const failures = Object.values(await this.measure(name, procedure)).flat();
    await expectNoFailures(failures).catch((error: Error) => expect.soft(failures.length, `${name}: ${error.message}`).toBe(0));
  }

  expectStored(): Promise<void> {
    return this.users.expectStored(this.balancer.url);
  }

  async #useService(name: string): Promise<void> {
    this.serviceUrl = `http://${await this.run(`kubectl -n ${name} get service ${name} -o jsonpath={.spec.clusterIP}`)}`;
  }

  #writeGatewayManifests(image: string): void {
    const text = readFileSync('examples/new-app/deploy/kubernetes.yaml', 'utf8')
      .replaceAll('new-app', 'my-gateway')
      .replace(IMAGES.gateway, image)
      .replace(KEYS_URL, '/secrets/keys.json');
    mkdirSync(this.#pathOf('deploy'), { recursive: true });
    writeFileSync(this.#pathOf('deploy/kubernetes.yaml'), text);
  }

  #pathOf(file: string): string {
    return path.join(this.cluster.control.directory, 'manifests', file);
  }
}
