/**
 * The cluster under test, found through its data directory. The drill uses cluster.json, the supervisor's socket and the admin ports as any
 * administrator does, and imports nothing of the supervisor, because it tests what others run.
 */
import { existsSync, readFileSync } from 'node:fs';
import { request } from 'node:http';
import path from 'node:path';
import { z } from 'zod';
import { CommandError } from '@app/terminal';

const Process = z.object({
  name: z.string(),
  role: z.enum(['gateway', 'store', 'cassandra', 'round-robin']),
  zone: z.string().nullable(),
  host: z.string(),
  port: z.number(),
  adminPort: z.number().nullable(),
  pid: z.number().nullable(),
  state: z.string(),
});
export type ClusterProcess = z.output<typeof Process>;
const Status = z.object({
  supervisor: z.object({ auth: z.boolean().optional() }).nullish(),
  clusterId: z.string(),
  zones: z.number(),
  nodesPerZone: z.number(),
  engine: z.string().optional(),
  processes: z.array(Process),
});
export type ClusterStatus = z.output<typeof Status>;
const Outcomes = z.array(z.object({ name: z.string(), done: z.boolean(), text: z.string() }));

export type SupervisorAction = 'kill' | 'stop' | 'start' | 'pause' | 'resume';

const ADMIN_TIMEOUT_MS = 5_000;

export class ClusterTarget {
  /** @param directory absolute path */
  constructor(readonly directory: string) {
    if (!existsSync(path.join(directory, 'cluster.json')))
      throw new CommandError(`${directory} is not the data directory of a running cluster: it has no cluster.json`);
  }

  /** @throws CommandError when the supervisor does not answer */
  async status(): Promise<ClusterStatus> {
    return Status.parse(await this.#supervisor('GET', '/status'));
  }

  /** A token with which the load may act for every user. */
  async token(): Promise<string> {
    return z.object({ token: z.string() }).parse(await this.#supervisor('POST', '/token', { user: 'drill', role: 'service' }))
      .token;
  }

  /** @throws CommandError when the supervisor refuses or fails */
  async act(action: SupervisorAction, target: string): Promise<void> {
    const outcomes = Outcomes.parse(await this.#supervisor('POST', `/${action}`, { target }));
    const failed = outcomes.filter(({ done }) => !done);
    if (failed.length > 0)
      throw new CommandError(`${action} ${target}: ${failed.map(({ name, text }) => `${name} ${text}`).join(', ')}`);
  }

  /** Calls the admin port of a process. @throws Error when it does not answer, CommandError when it refuses */
  async admin(
    method: string,
    { name, adminPort }: Pick<ClusterProcess, 'name' | 'adminPort'>,
    call: string,
    body?: object,
  ): Promise<unknown> {
    const token = readFileSync(path.join(this.directory, 'admin.token'), 'utf8').trim();
    const response = await fetch(`http://127.0.0.1:${adminPort}/admin/${call}`, {
      method,
      headers: { authorization: `Bearer ${token}`, ...(body !== undefined && { 'content-type': 'application/json' }) },
      ...(body !== undefined && { body: JSON.stringify(body) }),
      signal: AbortSignal.timeout(ADMIN_TIMEOUT_MS),
    });
    const answer = (await response.json()) as { readonly detail?: string };
    if (!response.ok) throw new CommandError(`${name}: ${method} ${call}: ${answer.detail ?? response.status}`);
    return answer;
  }

  #supervisor(method: string, url: string, body?: object): Promise<unknown> {
    const socket = path.join(this.directory, 'admin.sock');
    const relative = path.relative(process.cwd(), socket);
    return new Promise((resolve, reject) => {
      // Socket paths are limited to about 100 bytes: use the shorter form.
      const outgoing = request(
        { socketPath: relative.length < socket.length ? relative : socket, method, path: url, agent: false },
        (answer) => {
          let text = '';
          answer.setEncoding('utf8');
          answer.on('data', (chunk: string) => (text += chunk));
          answer.on('end', () => {
            const read = JSON.parse(text) as { readonly error?: string };
            if (answer.statusCode === 200) resolve(read);
            else reject(new CommandError(read.error ?? `the supervisor answered ${answer.statusCode}`));
          });
        },
      );
      outgoing.on('error', (error: NodeJS.ErrnoException) =>
        reject(new CommandError(`no supervisor answers in ${this.directory}: ${error.code}`)),
      );
      outgoing.end(body && JSON.stringify(body));
    });
  }
}

/** The processes of a zone, a role, 'all', or one by name. Never the round robin, which stands for a load balancer elsewhere. */
export function processesNamed(target: string, processes: readonly ClusterProcess[]): ClusterProcess[] {
  const candidates = processes.filter(({ role }) => role !== 'round-robin');
  const namesOf = ({ name, zone, role }: ClusterProcess): (string | null)[] => [zone, role, name];
  const found = candidates.filter((process) => target === 'all' || namesOf(process).includes(target));
  if (found.length > 0) return found;
  const known = new Set(candidates.flatMap(namesOf));
  throw new CommandError(`there is no ${JSON.stringify(target)} here; expected one of ${[...known].join(', ')}`);
}

/** The name by which gateways know a node that keeps lists: a node of Cassandra by its address. */
export const nodeNameOf = ({ role, name, host }: ClusterProcess): string => (role === 'cassandra' ? host : name);
/** Whether it keeps lists. */
export const isNode = ({ role }: ClusterProcess): boolean => role === 'store' || role === 'cassandra';

export const urlOf = ({ host, port }: ClusterProcess): string => `http://${host}:${port}`;
