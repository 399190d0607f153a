import fs from 'node:fs';
import { expect, it } from 'vitest';
import type { RestorePoint } from './format/restore-point.js';
import { withRemovals } from './restore/removed-between.js';
import { WireCluster } from './testing/wire-cluster.js';

it('a backup says if a node has removed log that it lacked, and a restore to a time in between says why not', async () => {
  const cluster = await WireCluster.startOne();
  try {
    await cluster.add('alien');
    await cluster.backUp();
    await cluster.addWithCheckpoint('brazil');
    await cluster.backUp();
    expect(cluster.printed).not.toContainEqual(expect.stringContaining('back up more often'));
    await cluster.add('contact');
    for (const film of ['dune', 'eraserhead']) await cluster.addWithCheckpoint(film);
    await cluster.backUp();
    expect(cluster.printed).toContainEqual(
      expect.stringMatching(/^a1 has removed part of the log that it wrote since 2.*: back up more often$/),
    );
    expect(await cluster.films()).toEqual(['alien', 'brazil', 'contact', 'dune', 'eraserhead']);

    // Move the last restore point a minute later, so that a time between the two runs can be requested.
    const file = cluster.in('backup', 'moment-000003.json');
    const point = JSON.parse(fs.readFileSync(file, 'utf8')) as RestorePoint;
    const sentAtMs = point.mark.sentAtMs + 60_000;
    fs.writeFileSync(file, JSON.stringify({ ...point, mark: { ...point.mark, sentAtMs } }));
    await expect(cluster.films({ atMs: sentAtMs - 30_000 })).rejects.toThrow(
      'nodes trimmed their logs before they were backed up (back up more often): choose one of these two',
    );
  } finally {
    await cluster.end();
  }
});

it('--undo-removals names the period in which it cannot find items that were both added and removed', async () => {
  const cluster = await WireCluster.startOne();
  try {
    await cluster.add('alien');
    const fromMs = await cluster.backUp();
    for (const film of ['brazil', 'contact', 'dune']) await cluster.addWithCheckpoint(film);
    const toMs = await cluster.backUp();
    const gaps: (string | null)[] = [];
    await withRemovals({ backup: cluster.in('backup'), fromMs, toMs }, cluster.output, async ({ gap }) => void gaps.push(gap));
    expect(gaps).toEqual([`between ${new Date(fromMs).toISOString()} and ${new Date(toMs).toISOString()}`]);
  } finally {
    await cluster.end();
  }
});

it('a backup that runs between every two purges misses no log', async () => {
  const cluster = await WireCluster.startOne();
  try {
    for (const film of ['alien', 'brazil', 'contact']) {
      await cluster.add(film);
      await cluster.purge();
      await cluster.backUp();
    }
    expect(cluster.printed).not.toContainEqual(expect.stringContaining('back up more often'));
    expect(await cluster.films()).toEqual(['alien', 'brazil', 'contact']);
  } finally {
    await cluster.end();
  }
});
