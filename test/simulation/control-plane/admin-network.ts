/** Stands in for HTTP and TLS between the admin ports. The routes, their schemas and the identification of callers are the product's. */
import type { AdminCall, AdminRoute } from '@app/admin-api';
import {
  type AdminCaller,
  type AdminTarget,
  type AgentFiles,
  type AgentPorts,
  type ClusterAgent,
  NoResponse,
} from '@app/cluster-agent';
import { TriptychError } from '@app/contracts';
import type { Clock } from '@app/time';
import { accessOf, isAllowed } from '../../../libs/cluster/admin-api/admin-route.js';
import { FORWARDED_FOR } from '../../../libs/cluster/cluster-agent/routes/cluster-routes.js';
import { callerOf } from '../../../libs/cluster/cluster-agent/serve-admin.js';
import type { World } from './world.js';

const CONNECT_TIMEOUT_MS = 3_000;

interface Listener {
  readonly agent: ClusterAgent;
  readonly routes: readonly { readonly route: AdminRoute; readonly pattern: RegExp }[];
  /** Resets the connections of the calls in progress. */
  readonly resets: Set<() => void>;
}

interface Sender {
  readonly machine: string;
  readonly clock: Clock;
  readonly key: string;
}

const copyOf = <T>(value: T): T => (value === undefined ? value : JSON.parse(JSON.stringify(value)));
const patternOf = ({ method, path }: AdminRoute): RegExp =>
  new RegExp(`^${method} ${path.replaceAll(/:(\w+)/g, '(?<$1>[^/]+)').replace('*', '(?<rest>.*)')}$`);

export class AdminNetwork {
  readonly #listeners = new Map<string, Listener>();

  constructor(private readonly world: World) {}

  /** Returns the ports of a process. Once its clock is killed, none of its calls settles. A certificate is its own fingerprint. */
  portsOf(machine: string, clock: Clock, files: AgentFiles): AgentPorts {
    const { random } = this.world.store;
    const clientOf: AgentPorts['clientOf'] = ({ certificate: key }) => {
      const callWith: AdminCaller['callWith'] = (...call) => this.#send({ machine, clock, key }, ...call);
      return {
        key,
        callWith,
        call: (target, call, headers) => callWith(target, call, () => call.body, headers),
        tunnel: () => Promise.reject(new Error('tunnels are not simulated')),
        close() {},
      };
    };
    const newCredential: AgentPorts['newCredential'] = () => {
      const key = Buffer.from(random.bytes(32)).toString('base64url');
      return { certificate: key, key };
    };
    return { clock, random, files, newCredential, fingerprintOf: (certificate) => certificate, clientOf };
  }

  /** Opens the agent's admin port, and returns a function that closes it. */
  listen(agent: ClusterAgent, routes: readonly AdminRoute[]): () => void {
    const place = `${agent.options.address.host}:${agent.options.address.adminPort}`;
    if (this.#listeners.has(place)) throw new Error(`${agent.options.name} cannot listen, because ${place} is in use`);
    const resets = new Set<() => void>();
    this.#listeners.set(place, { agent, routes: routes.map((route) => ({ route, pattern: patternOf(route) })), resets });
    return () => {
      this.#listeners.delete(place);
      for (const reset of resets) reset();
    };
  }

  #send<T>(
    { machine, clock, key }: Sender,
    { isTrusted, port, ...named }: AdminTarget,
    call: AdminCall,
    bodyFor: (serverKey: string) => object | undefined,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<T> {
    const { links, store } = this.world;
    const target = { host: named.host === '127.0.0.1' ? machine : named.host, port };
    const { timeoutMs, patience = 1 } = call;
    const latencyMs = (): number => 1 + store.random.below(8);
    return new Promise((resolve, reject) => {
      let kind: NoResponse['kind'] = 'unsent';
      const failure = (reason: string): NoResponse =>
        new NoResponse(`${target.host}:${port} does not respond: ${reason}`, kind, reason === 'timed out');
      const timeOutAfter = (delayMs: number) => clock.after(patience * delayMs, () => reject(failure('timed out')));
      let cancelTimeout = timeOutAfter(Math.min(timeoutMs, CONNECT_TIMEOUT_MS));
      const reply = (settle: () => void): void => {
        if (!links.passesToAdminPort(machine, target)) return;
        clock.after(latencyMs(), () => {
          cancelTimeout();
          settle();
        });
      };
      store.clock.after(latencyMs(), () => {
        if (!links.passesToAdminPort(machine, target)) return;
        const listener = this.#listeners.get(`${target.host}:${port}`);
        if (listener === undefined) return reply(() => reject(failure('ECONNREFUSED')));
        kind = 'untrusted';
        if (!isTrusted(listener.agent.key)) return reply(() => reject(failure('its key is not that of a known process')));
        kind = 'lost';
        cancelTimeout();
        cancelTimeout = timeOutAfter(timeoutMs);
        const finish = (settle: () => void): void => {
          if (listener.resets.delete(reset)) reply(settle);
        };
        const reset = (): void => finish(() => reject(failure('ECONNRESET')));
        listener.resets.add(reset);
        const handled = handle(listener, key, machine, call, copyOf(bodyFor(listener.agent.key)), headers[FORWARDED_FOR]);
        this.world.spawn(
          handled.then(
            (result) => finish(() => resolve(result as T)),
            (error: unknown) => {
              if (!(error instanceof TriptychError)) throw error;
              finish(() => reject(error));
            },
          ),
        );
      });
    });
  }
}

async function handle(
  { agent, routes }: Listener,
  key: string,
  machine: string,
  { method, path }: AdminCall,
  body: unknown,
  forwarded: string | undefined,
): Promise<unknown> {
  const line = `${method} ${path}`;
  const caller = callerOf(agent, key, forwarded, machine);
  const { route, pattern } = routes.find((one) => one.pattern.test(line)) ?? {};
  if (route === undefined) throw new Error(`the simulated ${agent.options.name} has no route ${line}`);
  if (!isAllowed(caller, accessOf(route)))
    throw new TriptychError(caller.role === 'anonymous' ? 'AUTHENTICATION_REQUIRED' : 'ACCESS_DENIED', `${line} is not allowed`);
  const { rest = '', ...parameters } = pattern!.exec(line)!.groups ?? {};
  const result: unknown = await route.handle(route.body?.parse(body) ?? body, { ...parameters, '*': rest }, caller);
  // The states are large snapshots, and copying them would take a tenth of a run.
  return path.endsWith('state') ? result : copyOf(result);
}
