/** Counts the timers and admin calls with which one active host keeps its cluster state current, in virtual time. */
import type { AdminCall } from '@app/admin-api';
import {
  type AdminCaller,
  type AgentOptions,
  change,
  ClusterState,
  GatewayAgent,
  StoreAgent,
  systemFiles,
} from '@app/cluster-agent';
import { SeededRandom, SimClock } from '@app/time';

/** Returns the counts for one minute, by name. */
export async function agentCostsOf(hosts: number): Promise<Record<string, number>> {
  const sim = new SimClock();
  let counts: Record<string, number> = {};
  const count = (name: string): void => void (counts[name] = (counts[name] ?? 0) + 1);
  const addressOf = (adminPort: number) => ({ host: 'sim', port: 1, adminPort });
  const stores = new ClusterState({}, sim);
  for (let host = 0; host < hosts; host++)
    stores.set(change(`process/n${host}`, { role: 'store', zone: 'a', key: `n${host}`, address: addressOf(host) }));

  const contextOf = (role: 'store' | 'gateway', name: string) => {
    const call = (_target: unknown, { path }: AdminCall): Promise<object> => {
      count(`${role} agent: ${path}`);
      return Promise.resolve({});
    };
    const after = (delayMs: number, task: () => void) =>
      sim.after(delayMs, () => {
        count(`${role} agent: timers`);
        task();
      });
    return {
      options: { name, role, zone: 'a', address: addressOf(0), seeds: [] } as unknown as AgentOptions,
      state: new ClusterState(stores.entriesFor(role), sim),
      client: { key: name, call } as unknown as AdminCaller,
      log: { info() {}, warn() {} },
      clock: { wallMs: () => sim.wallMs(), monotonicMs: () => sim.monotonicMs(), after },
      random: new SeededRandom(1),
    };
  };
  const credential = { certificate: '', key: '' };
  const store = new StoreAgent(contextOf('store', 'n0'), credential);
  const gateway = new GatewayAgent(contextOf('gateway', 'gateway-n0'), credential, systemFiles);
  await Promise.all([store.start(true), gateway.start(true)]);
  gateway.follow(store);
  counts = {};
  for (let second = 0; second < 60; second++) {
    sim.advance(1_000);
    await new Promise(setImmediate);
  }
  return counts;
}
