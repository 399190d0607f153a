/** A damaged file matters only if no other node or restore point has its content. */
import fs from 'node:fs';
import { afterEach, describe, expect } from 'vitest';
import { it } from './testing/cluster-test.js';
import { WireCluster } from './testing/wire-cluster.js';

/** Changes one byte. */
function rot(file: string, at = 100): void {
  const bytes = fs.readFileSync(file);
  bytes[at]! ^= 1;
  fs.writeFileSync(file, bytes);
}

describe.concurrent('a backup of three zones', () => {
  const firstOf = (cluster: WireCluster, node: string): string => {
    const folder = cluster.in('backup', `${node}-000001`);
    return `${folder}/${fs.readdirSync(folder)[0]}`;
  };

  it('[B3] can be restored without the damaged or incomplete copy of one node, but not of two', async ({ cluster }) => {
    await cluster.add('alien', 'brazil');
    await cluster.backUp();
    rot(firstOf(cluster, 'a1'));
    expect(await cluster.films()).toEqual(['alien', 'brazil']);
    expect(cluster.printed.at(-1)).toMatch(/^skipping a1-000001, because other nodes have the same lists: .* is damaged/);
    fs.rmSync(firstOf(cluster, 'a1'));
    expect(await cluster.films()).toEqual(['alien', 'brazil']);
    expect(cluster.printed.at(-1)).toMatch(/^skipping a1-000001, .* is missing$/);
    rot(firstOf(cluster, 'b1'));
    await expect(cluster.films()).rejects.toThrow(/b1-000001: .* is damaged/);
  });

  it('[B7] continues without a node that has a damaged file, if the others have its rows', async ({ cluster }) => {
    await cluster.add('alien');
    // A backup to another location makes the nodes close a log segment.
    await cluster.backUp({ to: cluster.in('other') });
    const [segment] = fs
      .readdirSync(cluster.in('a1'))
      .filter((name) => name.startsWith('log-'))
      .sort();
    rot(cluster.in('a1', segment!));
    await cluster.backUp();
    expect(cluster.printed).toContainEqual(expect.stringMatching(/^a1 could not be copied \(.*damaged.*\); skipping this node$/));
    expect(await cluster.films()).toEqual(['alien']);
    await cluster.stopNode('b1');
    await expect(cluster.backUp()).rejects.toThrow('would lack acknowledged writes, because a1 and b1');
  });
});

describe('a damaged restore point', () => {
  let cluster: WireCluster;
  afterEach(() => cluster.end());
  const pointFile = (number: number): string => cluster.in('backup', `moment-00000${number}.json`);

  it.each(['plain', 'encrypted'])('is skipped, and later ones have all files: %s', async (kind) => {
    cluster = await WireCluster.startOne();
    const keyFile = kind === 'plain' ? null : cluster.in('key');
    const films = (): Promise<string[]> => cluster.films({ keyFile });
    for (const film of ['alien', 'brazil', 'contact', 'dune']) {
      await cluster.add(film);
      await cluster.backUp({ keyFile });
    }
    rot(pointFile(1), 0);
    rot(pointFile(3), 0);
    expect(await films()).toEqual(['alien', 'brazil', 'contact', 'dune']);
    expect(cluster.printed.at(-1)).toMatch(/moment-000003.json is damaged: it is not JSON; skipping this restore point$/);
    await cluster.add('eraserhead');
    for (let i = 0; i < 2; i++) await cluster.backUp({ keyFile, keepMs: 1 });
    expect(fs.readdirSync(cluster.in('backup')).filter((name) => name.startsWith('moment'))).toEqual([
      'moment-000004.json',
      'moment-000005.json',
      'moment-000006.json',
    ]);
    expect(await films()).toEqual(['alien', 'brazil', 'contact', 'dune', 'eraserhead']);
  });

  it('is an error if it may be the requested one', async () => {
    cluster = await WireCluster.startOne();
    for (const film of ['alien', 'brazil']) {
      await cluster.add(film);
      await cluster.backUp();
    }
    rot(pointFile(2), 0);
    await expect(cluster.films()).rejects.toThrow(
      /moment-000002.json is damaged: it is not JSON. The latest readable restore point is .*: select it with --at/,
    );
    const { mark } = JSON.parse(fs.readFileSync(pointFile(1), 'utf8')) as { mark: { sentAtMs: number } };
    expect(await cluster.films({ atMs: mark.sentAtMs })).toEqual(['alien']);
    await cluster.add('contact');
    await cluster.backUp();
    expect(await cluster.films()).toEqual(['alien', 'brazil', 'contact']);
  });
});
