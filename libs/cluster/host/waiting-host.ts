/**
 * A host that cannot start its roles yet, for example because the cluster has no initial members. It runs
 * only the agents and their admin ports, so that other hosts can join.
 */
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { ADMIN_API, type AdminRoute, adminRoute, adminToken, type WaitingState } from '@app/admin-api';
import { agentOptionsOf, type ClusterAgent, openAgent, serveAdmin, StoreAgent, storesIn } from '@app/cluster-agent';
import { TriptychError } from '@app/contracts';
import type { Address, GatewayConfiguration, StoreConfiguration } from '@app/environment';
import { PROBLEM_JSON, problemOf, traceIds } from '@app/http';
import { waitUntil } from '@app/runtime';
import { systemRandom } from '@app/time';
import { initialMembers, isFirstHost } from './bootstrap.js';

export interface WaitingRole {
  readonly configuration: StoreConfiguration | GatewayConfiguration;
  readonly log: Parameters<typeof serveAdmin>[1]['log'];
  /** Returns what the role is waiting for, or null. */
  readonly reasonOf: (agent: ClusterAgent) => string | null;
}

export interface WaitingPorts {
  readonly release: string | null;
  /** Ends the wait. */
  readonly signal: AbortSignal;
}

const POLL_MS = 100;
/** How long the first host tries to tell every process about the initial members, before it closes its admin port to start. */
const ANNOUNCE_MS = 5_000;

/**
 * Resolves, with all its ports closed again, once no role has a reason to wait.
 * @param roles the store node comes first
 * @throws the system's error if a port is unavailable; the reason of the signal if it is aborted
 */
export async function waitForCluster(roles: readonly WaitingRole[], { release, signal }: WaitingPorts): Promise<void> {
  const agents: ClusterAgent[] = [];
  const closers: (() => Promise<void>)[] = [];
  const reason = (): string | null =>
    agents.map((agent, index) => roles[index]!.reasonOf(agent)).find((one) => one !== null) ?? null;
  const notReadyReason = (): string => reason() ?? 'this host is starting';
  try {
    for (const { configuration, log } of roles) {
      const { host, adminPort: port, metrics } = configuration;
      const token = adminToken(configuration.adminTokenFile);
      const agent = await openAgent(
        agentOptionsOf(configuration, () => token)!,
        log,
      );
      agents.push(agent);
      closers.push(() => agent.stop());
      const admin = await serveAdmin([stateRoute(release, notReadyReason)], {
        unknownCallReason: notReadyReason,
        port,
        agent,
        token,
        random: systemRandom,
        log,
      });
      closers.push(() => admin.close());
      if ('httpPort' in configuration) closers.push(await serveWaiting({ host, port: configuration.httpPort }, notReadyReason));
      // As in a running process, an unavailable metrics port is not fatal.
      await serveWaiting(metrics!, notReadyReason).then(
        (close) => closers.push(close),
        (error: unknown) => log.warn({ reason: String(error) }, 'could not open the metrics port'),
      );
    }
    let logged = '';
    const check = async (): Promise<string | null> => {
      const current = reason();
      if (current === null) return null;
      if (agents[0] instanceof StoreAgent && (await bootstrapIfDue(agents[0]))) return check();
      if (current !== logged) roles[0]!.log.info({ reason: (logged = current) }, 'not ready');
      return current;
    };
    await waitUntil(check, { intervalMs: POLL_MS, signal });
  } finally {
    for (const close of closers.reverse()) await close();
  }
}

/** Returns whether this call chose the initial members. */
async function bootstrapIfDue(agent: StoreAgent): Promise<boolean> {
  const { state, options, log } = agent;
  const stores = storesIn(state);
  const isChooser = stores.some((store) => store.name === options.name && isFirstHost(store));
  const bootstrap = isChooser && state.get('bootstrap') === undefined ? initialMembers(stores) : null;
  if (bootstrap === null) return false;
  // The choice is on this host's disk even if no majority responds. The other hosts then pull it.
  await agent.write({ bootstrap }).catch((error: unknown) => {
    if (!(error instanceof TriptychError)) throw error;
  });
  log.info({ members: bootstrap.map(({ node }) => node) }, 'three zones have joined: starting the cluster');
  await agent.untilApplied(ANNOUNCE_MS);
  return true;
}

const stateRoute = (release: string | null, notReadyReason: () => string): AdminRoute =>
  adminRoute(ADMIN_API.state, {
    description: 'Returns `release`, and what the host is waiting for as `notReadyReason`.',
    handle: (): WaitingState => ({ release, notReadyReason: notReadyReason() }),
  });

/**
 * Serves the HTTP and metrics ports of a host whose cluster has not started yet. The responses tell probes and users what the
 * host is waiting for.
 * Responds with 200 to /health/live, and with 503 to everything else. Returns a function that closes the port.
 * @throws EADDRINUSE and other bind errors
 */
async function serveWaiting(address: Address, notReadyReason: () => string): Promise<() => Promise<void>> {
  const traceIdOf = traceIds(systemRandom);
  const respond: RequestListener = ({ url = '', headers }, response) => {
    response.setHeader('connection', 'close');
    if (/^\/health\/live\/?(\?|$)/.test(url)) {
      response.writeHead(200, { 'content-type': 'application/json' }).end('{"status":"live"}');
    } else {
      const problem = problemOf(new TriptychError('GATEWAY_STARTING', notReadyReason()), 503, traceIdOf(headers));
      response.writeHead(503, { 'content-type': PROBLEM_JSON, 'retry-after': '1' }).end(JSON.stringify(problem));
    }
  };
  const server = createServer(respond).listen({ host: address.host, port: address.port });
  await once(server, 'listening');
  return async () => {
    server.close().closeAllConnections();
    await once(server, 'close');
  };
}
