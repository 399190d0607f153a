import fs from 'node:fs';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { WireCluster } from './testing/wire-cluster.js';

let cluster: WireCluster;
beforeEach(async () => {
  cluster = await WireCluster.start();
  await cluster.add('alien');
});
afterEach(() => cluster.end());

const segmentsOf = (node: string): string[] => fs.readdirSync(cluster.in(node)).filter((name) => name.startsWith('log-'));

/** A time at least a second after a restore point, which means a cut of the logs and not that restore point. */
async function timeAfter(restorePointMs: number): Promise<number> {
  const atMs = Math.max(Date.now() + 300, restorePointMs + 1_000);
  await vi.waitUntil(() => Date.now() > atMs + 300, { timeout: 10_000, interval: 20 });
  return atMs;
}

it('[B8] backups continue during a membership change, and any time during it can be restored', async () => {
  await cluster.beginJoin();
  await cluster.add('brazil');
  const segments = segmentsOf('a1');
  const jointMs = await cluster.backUp();
  expect(segmentsOf('a1')).toHaveLength(segments.length + 1);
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
}, 60_000);

it('[B8] a backup during a join needs neither the new node nor one of the zones', async () => {
  await cluster.beginJoin();
  await cluster.add('brazil');
  await cluster.stopNode('b1');
  await cluster.backUp();
  expect(await cluster.films()).toEqual(['alien', 'brazil']);
}, 60_000);

it('a run that cannot succeed closes no segment of any log', async () => {
  for (const node of ['b1', 'c1']) await cluster.stopNode(node);
  const segments = segmentsOf('a1');
  for (let run = 0; run < 3; run++) await expect(cluster.backUp()).rejects.toThrow('b1 and c1 are down');
  expect(segmentsOf('a1')).toEqual(segments);
});
