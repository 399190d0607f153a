/** What each host of a quiet cluster may do per minute. A new poll must be added here. */
import { expect } from 'vitest';
import { agentCostsOf } from './quiet-agents.js';
import { quietCostsOf } from './quiet-cluster.js';

/** A host is two processes: a gateway and a store node. */
const HOSTS = [3, 12, 48, 144] as const;

/** The measured counts for each number of hosts, or one count for all. A request and its response count once. */
const MEASURED: Readonly<Record<string, number | readonly number[]>> = {
  'gateway: store.get for probe': 86,
  'gateway: store.list for catalog-reader': 4,
  'gateway: store.list for erasures': 34,
  'gateway: store.list for limits': 2,
  'gateway: store.list for secret-check': 2,
  'gateway: store.list for settings': 2,
  'gateway: store.ring': 2,
  'gateway: store.wait': [3, 12, 48, 115],
  'gateway: timers between ticks': [96, 122, 163, 262],
  'gateway: timers on ticks': [652, 1_663, 2_150, 2_044],
  'node: anti-entropy': 6,
  'node: gossip': 60,
  'node: heartbeats': [55, 360, 360, 360],
  'node: timers between ticks': [76, 102, 175, 320],
  'node: timers on ticks': [487, 535, 537, 612],
  'node: witnesses': [2, 6, 6, 6],
  'wire: pings': [318, 686, 931, 820],
  'gateway agent: cluster/sync': [8, 8, 60, 60],
  'gateway agent: timers': 60,
  'store agent: cluster/sync': [60, 60, 12, 8],
  'store agent: timers': 132,
};

/** Allows for jitter. In the smaller clusters, it is less than a new timer of five seconds would add. */
const slackOf = (count: number): number => 1 + count / 250 + Math.min(3, count / 30);

export async function expectQuietBudget(hosts: (typeof HOSTS)[number]): Promise<void> {
  const counts = { ...(await quietCostsOf(hosts)), ...(await agentCostsOf(hosts)) };
  if (process.env['TRIPTYCH_PRINT']) console.table(counts);
  expect(Object.keys(counts).sort()).toEqual(Object.keys(MEASURED).sort());
  for (const [name, measured] of Object.entries(MEASURED)) {
    const count = typeof measured === 'number' ? measured : measured[HOSTS.indexOf(hosts)]!;
    expect.soft(counts[name], name).toBeLessThanOrEqual(count + slackOf(count));
  }
}
