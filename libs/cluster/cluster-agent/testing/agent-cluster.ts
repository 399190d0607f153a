/** Runs agents with their admin ports in this process, on loopback. A `SimClock` drives their pulls, renewals and expiries. */
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { onTestFinished, vi } from 'vitest';
import type { AdminRoute, CreatedInvitation } from '@app/admin-api';
import { SimClock, systemRandom } from '@app/time';
import { readIdentity } from '../agent-directory.js';
import type { AgentOptions } from '../agent-options.js';
import { systemPorts } from '../agent-ports.js';
import { readJoinToken } from '../join-token.js';
import { openAgent } from '../open-agent.js';
import { createCluster, redeemInvitation } from '../provision.js';
import { serveAdmin } from '../serve-admin.js';
import type { StoreAgent } from '../store-agent.js';

export const ADMIN_TOKEN = 'a-token-of-at-least-thirty-two-characters';

export interface TestProcess {
  /** The agent of a gateway lacks the members that only a store node has. */
  readonly agent: StoreAgent;
  stop(): Promise<void>;
}

export async function freePort(): Promise<number> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  return port;
}

/** @param routes further routes for every process */
export function agentCluster(routes: (agent: StoreAgent) => AdminRoute[] = () => [], clusterId = 'films') {
  const root = mkdtempSync(path.join(tmpdir(), 'agents-'));
  const simulated = new SimClock();
  let skewMs = 0;
  const clock = {
    wallMs: () => Date.now() + skewMs,
    monotonicMs: () => simulated.monotonicMs(),
    after: (delayMs: number, task: () => void) => simulated.after(delayMs, task),
  };
  const warnings: string[] = [];
  const log = {
    info() {},
    error: ({ err }: { err: unknown }) => console.error(err),
    warn: (fields: object, message: string) => void warnings.push(`${message} ${JSON.stringify(fields)}`),
  };
  const running: TestProcess[] = [];
  onTestFinished(async () => {
    for (const process of running.toReversed()) await process.stop();
    rmSync(root, { recursive: true, force: true });
  });
  const directoriesOf = (host: string) => ({
    store: path.join(root, host, 'cluster/store'),
    gateway: path.join(root, host, 'cluster/gateway'),
  });

  /** Starts the agent in a directory, on a new port unless `over` has an address. */
  async function start(directory: string, over: Partial<AgentOptions> = {}): Promise<TestProcess> {
    const options = {
      ...readIdentity(directory),
      ...{
        directory,
        zone: 'a',
        replicationFactor: 3,
        listenHost: '127.0.0.1',
        seeds: [],
        tls: 'required',
        managesCertificates: true,
      },
      address: { host: '127.0.0.1', port: 1, adminPort: await freePort() },
      startedAtMs: performance.timeOrigin + performance.now(),
      adminToken: () => ADMIN_TOKEN,
      fileSecrets: () => ['f'.repeat(64)],
      ...over,
    } as AgentOptions;
    const agent = (await openAgent(options, log, { ...systemPorts, clock })) as StoreAgent;
    const port = options.address.adminPort;
    const admin = await serveAdmin(routes(agent), { port, agent, token: ADMIN_TOKEN, random: systemRandom, log });
    const stop = async (): Promise<void> => {
      await agent.stop();
      await admin.close();
      await agent.state.saved();
    };
    running.push({ agent, stop });
    return running.at(-1)!;
  }

  const invite = async ({ agent }: TestProcess, body: object = { for: 'host' }): Promise<string> =>
    (await agent.call<CreatedInvitation>(agent.options.name, { method: 'POST', path: 'invitations', body, timeoutMs: 5_000 }))
      .token;

  /** Advances the clock by a second at a time, until `check` passes. */
  const eventually = (check: () => unknown): Promise<unknown> =>
    vi.waitFor(() => (simulated.advance(1_000), check()), { timeout: 10_000, interval: 20 });

  /** Advances the clock in real time until `work` has settled, so that its retries and its timeout take effect. */
  function whileTimePasses<T>(work: Promise<T>): Promise<T> {
    const ticks = setInterval(() => simulated.advance(20), 20);
    return work.finally(() => clearInterval(ticks));
  }

  async function join(issuer: TestProcess, host: string, zone = host, over: Partial<AgentOptions> = {}): Promise<TestProcess> {
    await redeemInvitation(readJoinToken(await invite(issuer)), { zone, directories: directoriesOf(host) });
    const joined = await start(directoriesOf(host).store, { zone, ...over });
    await eventually(() => joined.agent.hasSynced || Promise.reject(new Error(`${host} has not synced`)));
    await whileTimePasses(issuer.agent.untilApplied(300));
    return joined;
  }

  async function init(host = 'a', over: Partial<AgentOptions> = {}): Promise<TestProcess> {
    createCluster(clusterId, { zone: 'a', directories: directoriesOf(host) }, {});
    return start(directoriesOf(host).store, over);
  }

  async function threeHosts(): Promise<Record<'a' | 'b' | 'c', TestProcess>> {
    const a = await init();
    return { a, b: await join(a, 'b'), c: await join(a, 'c') };
  }

  const skipAhead = (ms: number): void => void (skewMs += ms);
  return {
    root,
    clock: simulated,
    warnings,
    directoriesOf,
    start,
    init,
    invite,
    join,
    threeHosts,
    eventually,
    whileTimePasses,
    skipAhead,
  };
}
