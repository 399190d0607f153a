import fs from 'node:fs';
import { expect, vi } from 'vitest';
import { it } from './testing/cluster-test.js';
import type { WireCluster } from './testing/wire-cluster.js';

const segmentsOf = (cluster: WireCluster, node: string): string[] =>
  fs.readdirSync(cluster.in(node)).filter((name) => name.startsWith('log-'));

/**
 * Returns a time at least one second after a restore point. A restore to that time truncates the logs instead of selecting the
 * restore point.
 */
async function timeAfter(restorePointMs: number): Promise<number> {
  const atMs = Math.max(Date.now() + 300, restorePointMs + 1_000);
  await vi.waitUntil(() => Date.now() > atMs + 300, { timeout: 10_000, interval: 20 });
  return atMs;
}

it.concurrent('[B8] backups continue during a membership change, and any time during it can be restored', async ({ cluster }) => {
  await cluster.add('alien');
  await cluster.beginJoin();
  await cluster.add('brazil');
  const segments = segmentsOf(cluster, 'a1');
  const jointMs = await cluster.backUp();
  expect(segmentsOf(cluster, 'a1')).toHaveLength(segments.length + 1);
  await cluster.remove('alien');
  const betweenMs = await timeAfter(jointMs);
  await cluster.add('contact');
  await cluster.startNode('c2');
  await cluster.allReach('stable');
  await cluster.add('dune');
  await cluster.backUp();
  expect(await cluster.films({ atMs: jointMs })).toEqual(['alien', 'brazil']);
  expect(await cluster.films({ atMs: betweenMs })).toEqual(['brazil']);
  expect(await cluster.films()).toEqual(['brazil', 'contact', 'dune']);
});

it.concurrent('[B8] a backup during a join needs neither the new node nor one of the zones', async ({ cluster }) => {
  await cluster.add('alien');
  await cluster.beginJoin();
  await cluster.add('brazil');
  await cluster.stopNode('b1');
  await cluster.backUp();
  expect(await cluster.films()).toEqual(['alien', 'brazil']);
});

it.concurrent('a run that cannot succeed closes no segment of any log', async ({ cluster }) => {
  await cluster.add('alien');
  for (const node of ['b1', 'c1']) await cluster.stopNode(node);
  const segments = segmentsOf(cluster, 'a1');
  for (let run = 0; run < 3; run++) await expect(cluster.backUp()).rejects.toThrow('b1 and c1 are down');
  expect(segmentsOf(cluster, 'a1')).toEqual(segments);
});
