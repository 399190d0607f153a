/** A real Kubernetes API server and its etcd, on loopback. There are no nodes, so pods are validated and stored, but never run. */
import { execFile, spawn, spawnSync } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { freePortBlock } from '../../libs/local-cluster/src/plan/free-ports.js';
import { eventually } from './local-cluster.js';

const HOST = '127.0.0.1';

export interface KubernetesApi {
  /** Rejects with kubectl's error output if the exit code is not 0. */
  kubectl(args: readonly string[], input?: object): Promise<{ readonly stdout: string; readonly stderr: string }>;
  /** Starts the controller of StatefulSets and the garbage collector. */
  startControllers(): void;
  stop(): Promise<void>;
}

export function whyNoKubernetes(): string | null {
  const missing = ['kube-apiserver', 'kube-controller-manager', 'kubectl', 'etcd'].filter(
    (name) => spawnSync('sh', ['-c', `command -v ${name}`]).status !== 0,
  );
  return missing.length === 0 ? null : `${missing.join(', ')} not found on PATH`;
}

export async function startKubernetesApi(directory: string): Promise<KubernetesApi> {
  const port = await freePortBlock(HOST, 3);
  const [etcd, peers] = [`http://${HOST}:${port + 1}`, `http://${HOST}:${port + 2}`];
  const token = randomUUID();
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  writeFileSync(path.join(directory, 'accounts.key'), privateKey.export({ type: 'sec1', format: 'pem' }));
  writeFileSync(path.join(directory, 'tokens.csv'), `${token},admin,admin,system:masters\n`);

  let log = '';
  const start = (program: string, flags: Record<string, string | number>) => {
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    const child = spawn(program, args, { cwd: directory, stdio: ['ignore', 'ignore', 'pipe'] });
    child.stderr.on('data', (chunk) => (log += String(chunk)));
    return { child, closed: once(child, 'close') };
  };
  const servers = [
    start('etcd', { 'data-dir': 'etcd', 'listen-client-urls': etcd, 'advertise-client-urls': etcd, 'listen-peer-urls': peers }),
    start('kube-apiserver', {
      'etcd-servers': etcd,
      'bind-address': HOST,
      'advertise-address': HOST,
      'secure-port': port,
      'cert-dir': '.',
      'token-auth-file': 'tokens.csv',
      'service-cluster-ip-range': '10.0.0.0/24',
      'service-account-issuer': `https://${HOST}`,
      'service-account-key-file': 'accounts.key',
      'service-account-signing-key-file': 'accounts.key',
      'endpoint-reconciler-type': 'none',
      // No controller creates the default service account.
      'disable-admission-plugins': 'ServiceAccount',
    }),
  ];

  const connection = [`--server=https://${HOST}:${port}`, `--token=${token}`, '--certificate-authority=apiserver.crt'];
  const api: KubernetesApi = {
    kubectl(args, input) {
      const env = { PATH: process.env['PATH'], HOME: directory };
      const running = promisify(execFile)('kubectl', [...connection, ...args], { cwd: directory, env });
      running.child.stdin!.end(input && JSON.stringify(input));
      return running;
    },
    startControllers() {
      const kubeconfig = {
        'current-context': 'test',
        contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
        clusters: [{ name: 'test', cluster: { server: `https://${HOST}:${port}`, 'certificate-authority': 'apiserver.crt' } }],
        users: [{ name: 'test', user: { token } }],
      };
      writeFileSync(path.join(directory, 'controllers.json'), JSON.stringify(kubeconfig));
      servers.push(
        start('kube-controller-manager', {
          kubeconfig: 'controllers.json',
          controllers: 'statefulset,garbagecollector',
          'leader-elect': 'false',
          'secure-port': 0,
        }),
      );
    },
    async stop() {
      for (const { child } of servers) child.kill('SIGKILL');
      await Promise.all(servers.map(({ closed }) => closed));
    },
  };
  try {
    await eventually(() => log.includes('Serving securely'), 120_000, 'the API server listens');
    const isReady = () => api.kubectl(['get', '--raw=/readyz']).then(Boolean, () => false);
    await eventually(isReady, 120_000, 'the API server is ready');
  } catch (error) {
    await api.stop();
    throw new Error(`the API server did not start:\n${log.slice(-4_000)}`, { cause: error });
  }
  return api;
}
