/** Starts and stops individual processes of an OwnCluster, each with a metrics port, and reads their logs, health and state. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { freePortBlock } from '../../libs/local-cluster/src/plan/free-ports.js';
import { environmentOf, type OwnCluster, type Variables } from './own-cluster.js';

const HOST = '127.0.0.1';
const PROCESSES_MAX = 8;
const PORTS = ['WIRE', 'HTTP', 'ADMIN', 'METRICS'] as const;

export type LoggedLine = Readonly<Record<string, unknown>> & { readonly msg: string };

export class WatchedProcesses {
  readonly #names: string[] = [];
  readonly #running = new Map<string, ChildProcess>();
  readonly #logs = new Map<string, LoggedLine[]>();

  private constructor(
    private readonly cluster: OwnCluster,
    private readonly firstPort: number,
  ) {}

  static async of(cluster: OwnCluster): Promise<WatchedProcesses> {
    return new WatchedProcesses(cluster, await freePortBlock(HOST, PROCESSES_MAX * PORTS.length));
  }

  /**
   * Starts a process with an empty log.
   * @param name for example `a1` or `a2` for a store node in zone-a, or `gateway-a` for its gateway
   */
  start(name: string, more: Variables = {}): void {
    const isGateway = name.startsWith('gateway-');
    const variables = {
      ...this.cluster.storeVariables(`${isGateway ? name.at(-1) : name[0]}1`),
      ...Object.fromEntries(PORTS.map((kind) => [`TRIPTYCH_PORT_${kind}`, String(this.port(name, kind))])),
      TRIPTYCH_NODE_ID: name,
      TRIPTYCH_DATA_DIR: this.cluster.in('data', name),
      ...more,
    };
    const program = path.resolve('dist/apps', isGateway ? 'gateway' : 'favorites-service', 'main.js');
    const child = spawn(process.execPath, [program], { env: environmentOf(variables), stdio: ['ignore', 'pipe', 'inherit'] });
    const lines: LoggedLine[] = [];
    createInterface(child.stdout).on('line', (line) => lines.push(JSON.parse(line) as LoggedLine));
    this.#running.set(name, child);
    this.#logs.set(name, lines);
  }

  /** Stops the named processes, or all by default. Resolves when they have exited and their logs are complete. */
  async stop(...names: string[]): Promise<void> {
    const ended = (names.length > 0 ? names : [...this.#running.keys()]).map((name) => {
      const child = this.#running.get(name)!;
      this.#running.delete(name);
      return child.kill('SIGTERM') ? once(child, 'close') : Promise.resolve([]);
    });
    await Promise.all(ended);
  }

  port(name: string, kind: (typeof PORTS)[number]): number {
    const member = this.cluster.members.find(({ node }) => node === name);
    if (kind === 'WIRE' && member !== undefined) return member.port;
    if (!this.#names.includes(name)) this.#names.push(name);
    return this.firstPort + this.#names.indexOf(name) * PORTS.length + PORTS.indexOf(kind);
  }

  /** Returns the log lines with this message since the process last started. */
  logged(name: string, message: string | RegExp): LoggedLine[] {
    return this.#logs.get(name)!.filter(({ msg }) => (typeof message === 'string' ? msg === message : message.test(msg)));
  }

  /** Returns `200`, `503 REASON` or `no response`. */
  async health(name: string, probe: 'ready' | 'live' = 'ready'): Promise<string> {
    const response = await fetch(`http://${HOST}:${this.port(name, 'METRICS')}/health/${probe}`).catch(() => null);
    if (response === null) return 'no response';
    const { detail = '' } = (await response.json()) as { readonly detail?: string };
    return `${response.status} ${detail}`.trim();
  }

  async metrics(name: string): Promise<string> {
    return (await fetch(`http://${HOST}:${this.port(name, 'METRICS')}/metrics`)).text();
  }

  /** @param route below /admin/ */
  async admin(name: string, method: string, route: string, body?: object): Promise<Record<string, unknown>> {
    const authorization = `Bearer ${readFileSync(this.cluster.in('admin.token'), 'utf8')}`;
    const content = body && { headers: { authorization, 'content-type': 'application/json' }, body: JSON.stringify(body) };
    const url = `http://${HOST}:${this.port(name, 'ADMIN')}/admin/${route}`;
    return (await (await fetch(url, { method, headers: { authorization }, ...content })).json()) as Record<string, unknown>;
  }
}
