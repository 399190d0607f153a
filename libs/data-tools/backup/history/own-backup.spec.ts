import fs from 'node:fs';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { connectCluster } from '@app/cluster-admin';
import { RESTORED_CATALOG } from '@app/films';
import { RemoteNode } from '@app/store/adapters';
import { Backup } from '../format/backup.js';
import { restoreLists } from '../restore/restore-lists.js';
import { LOCATION_KINDS, testLocation } from '../testing/test-location.js';
import { WireCluster } from '../testing/wire-cluster.js';

const clusters: WireCluster[] = [];
const kept = async (starting: Promise<WireCluster>): Promise<WireCluster> => clusters[clusters.push(await starting) - 1]!;
afterEach(async () => {
  vi.restoreAllMocks();
  for (const cluster of clusters.splice(0)) await cluster.end();
});

async function backedUp(kind: (typeof LOCATION_KINDS)[number]) {
  const production = await kept(WireCluster.start({ zones: ['a'] }));
  const location = await testLocation(kind, production);
  const { to, keyFile } = location;
  const backUp = (cluster: WireCluster, more = {}) => cluster.backUp({ to, keyFile, ...more });
  const effects: string[] = [];
  const takeOver = (cluster: WireCluster) =>
    backUp(cluster, { confirmTakeOver: async (effect: string) => void effects.push(effect), keepMs: 1 });
  const films = (atMs: number | null = null) => production.films({ backup: to, keyFile, atMs });
  async function expectRejected(cluster: WireCluster, cause: string) {
    const before = location.names();
    await expect(backUp(cluster, { keepMs: 1 })).rejects.toThrow(cause);
    expect(location.names()).toEqual(before);
  }
  await backUp(production);
  await production.add('alien');
  return { ...location, production, backUp, takeOver, effects, films, expectRejected, alienMs: await backUp(production) };
}

describe.each(LOCATION_KINDS)('a %s', (kind) => {
  it('is left unchanged by another cluster of the same name, and by a copy of the files', async () => {
    const { production, expectRejected } = await backedUp(kind);
    await expectRejected(await kept(WireCluster.start({ zones: ['a'] })), 'is from another cluster named far');
    await production.stopAll();
    await expectRejected(await kept(production.copy('files')), 'started from copies');
  });

  it("goes to the cluster that takes it over, and restores then ignore the other's points", async () => {
    const { production, backUp, takeOver, effects, films, expectRejected, alienMs } = await backedUp(kind);
    await production.stopAll();
    const staging = await kept(production.copy('snapshot'));
    await staging.add('test');
    const stagingMs = await backUp(staging);
    await staging.stopAll();
    await production.startAll();
    await production.add('brazil');
    await expectRejected(production, 'or from a copy of this one');
    await takeOver(production);
    expect(effects).toEqual([expect.stringContaining("ignore the other cluster's 1 restore point")]);
    await backUp(production);
    expect([await films(alienMs), await films()]).toEqual([['alien'], ['alien', 'brazil']]);
    await backUp(production, { keepMs: Date.now() - stagingMs });
    expect([await films(alienMs), await films(stagingMs)]).toEqual([['alien'], ['alien']]);
    await production.stopAll();
    await staging.startAll();
    await expectRejected(staging, 'or from a copy of this one');
  });

  it.each(['all files', 'the latest point'])('is not written to if it has lost %s, until it is taken over', async (lost) => {
    const { production, backUp, takeOver, films, names, remove, expectRejected } = await backedUp(kind);
    for (const name of lost === 'all files' ? [...names(), ''] : ['moment-000002.json']) remove(name);
    await expectRejected(production, 'the history of this cluster is gone');
    await takeOver(production);
    await backUp(production);
    expect(await films()).toEqual(['alien']);
  });
});

it("a copy can start its own backup, and keeps the history if it takes the original's over", async () => {
  const { production, backUp, takeOver, films, alienMs, expectRejected } = await backedUp('directory');
  await production.stopAll();
  const moved = await kept(production.copy('files'));
  await vi.waitFor(() => moved.add('brazil'), { timeout: 60_000, interval: 200 });
  // The node regains its votes slot by slot, and a backup needs all of them.
  await expect.poll(() => moved.nodes.get('a1')!.node.stats().slotSync.waitingSlots, { timeout: 60_000 }).toBe(0);
  await backUp(moved, { to: moved.in('backup') });
  await expectRejected(moved, 'started from copies');
  await takeOver(moved);
  await backUp(moved);
  expect([await films(alienMs), await films()]).toEqual([['alien'], ['alien', 'brazil']]);
});

it("the other cluster's points stay ignored if the restore point of the take-over is lost", async () => {
  const { production, backUp, takeOver, films, remove } = await backedUp('directory');
  await production.stopAll();
  const staging = await kept(production.copy('snapshot'));
  await staging.add('test');
  const stagingMs = await backUp(staging);
  await staging.stopAll();
  await production.startAll();
  await takeOver(production);
  await backUp(production);
  remove('moment-000004.json');
  expect(await films(stagingMs).catch(() => [])).not.toContain('test');
});

it('a snapshot that lags is rejected, even if the cluster has forgotten other locations', async () => {
  const { production, backUp, expectRejected } = await backedUp('directory');
  await production.stopAll();
  const file = production.in('a1/backups.json');
  const old = Array.from({ length: 99 }, (_, at) => ({ id: `old-${at}`, location: `/old/${at}`, number: 1, marks: [] }));
  fs.writeFileSync(file, JSON.stringify({ records: [...old, ...JSON.parse(fs.readFileSync(file, 'utf8')).records] }));
  const staging = await kept(production.copy('snapshot'));
  await staging.stopAll();
  await production.startAll();
  await backUp(production);
  await production.stopAll();
  await staging.startAll();
  await expectRejected(staging, 'or from a copy of this one');
});

it('a node that lacks the records gets those of every location', async () => {
  const cluster = await kept(WireCluster.start());
  await cluster.backUp();
  for (const { node } of cluster.members) {
    await cluster.stopNode(node);
    fs.rmSync(cluster.in(node, 'backups.json'));
    await cluster.startNode(node);
    await cluster.allVote();
    await cluster.backUp({ to: cluster.in('other') });
  }
  await expect(cluster.backUp()).resolves.toBeGreaterThan(0);
});

it('a run continues the points of an interrupted run, of nodes that record nothing, and of another path', async () => {
  const { production, backUp, to, names } = await backedUp('directory');
  const add = vi.spyOn(Backup.prototype, 'add');
  add.mockImplementationOnce(async function (this: Backup, point) {
    await this.add(point);
    throw new Error('killed');
  });
  await expect(backUp(production)).rejects.toThrow('killed');
  await backUp(production);
  const remember = vi.spyOn(RemoteNode.prototype, 'remember').mockRejectedValue(new Error('unknown request'));
  await backUp(production);
  remember.mockRestore();
  await backUp(production);
  fs.symlinkSync(to, production.in('share'));
  fs.cpSync(to, production.in('offsite'), { recursive: true });
  for (const path of ['share', 'backup', 'offsite', 'share', 'offsite', 'backup'])
    await backUp(production, { to: production.in(path) });
  expect(names().filter((name) => /^a1-\d+$/.test(name))).toEqual(['a1-000001']);
});

it("lists are restored from an unrelated cluster's backup only if it is named, and the removals are counted first", async () => {
  const { production, to } = await backedUp('directory');
  await production.stopAll();
  const staging = await kept(production.copy('snapshot'));
  await staging.remove('alien');
  // The snapshot includes the backup's volume, so staging continues a copy of the backup, at the same path.
  fs.cpSync(to, production.in('original'), { recursive: true });
  await staging.backUp({ to });
  fs.renameSync(to, staging.in('backup'));
  fs.renameSync(production.in('original'), to);
  await staging.stopAll();
  await production.startAll();
  for (let run = 0; run < 3; run++) await production.backUp();
  const confirm = vi.fn<(removals: number) => Promise<void>>(() => Promise.reject(new Error('declined')));
  const replay = (backup: string, fromCluster?: string) =>
    restoreLists(
      connectCluster(undefined, production.environment),
      {
        backup,
        fromCluster,
        atMs: null,
        scope: { kind: 'lost writes', table: 'favorites' },
        isDryRun: false,
        confirm,
        sharedData: RESTORED_CATALOG,
      },
      production.output,
    );
  await expect(replay(staging.in('backup'))).rejects.toThrow('add --from-cluster far');
  await expect(replay(staging.in('backup'), 'near')).rejects.toThrow('the cluster far, not of near');
  await expect(replay(staging.in('backup'), 'far')).rejects.toThrow('declined');
  await expect(replay(production.in('backup'))).rejects.toThrow('declined');
  expect([confirm.mock.calls, await production.list()]).toEqual([[[1], [0]], ['alien']]);
});
