import fs from 'node:fs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { connectCluster } from '@app/cluster-admin';
import { runBackup } from '../create/run-backup.js';
import { timeOf } from '../format/restore-point.js';
import { LOCATION_KINDS, testLocation } from '../testing/test-location.js';
import { WireCluster } from '../testing/wire-cluster.js';
import { StoredFiles } from './stored-files.js';

const DAY_MS = 86_400_000;
let cluster: WireCluster;
let aheadMs: number;

beforeEach(() => {
  const now = Date.now.bind(Date);
  aheadMs = 0;
  vi.spyOn(Date, 'now').mockImplementation(() => now() + aheadMs);
});
afterEach(async () => {
  vi.restoreAllMocks();
  await cluster.end();
});

describe.each(LOCATION_KINDS)('a backup in a %s', (kind) => {
  /** Takes three backups, each with one more film. */
  async function backedUp(zones = ['a']) {
    cluster = await WireCluster.start({ zones });
    const location = await testLocation(kind, cluster);
    const { to, keyFile } = location;
    const backUp = (more = {}) => cluster.backUp({ to, keyFile, ...more });
    const times: string[] = [];
    for (const film of ['alien', 'brazil', 'contact']) times.push(timeOf(await cluster.add(film).then(() => backUp())));
    const logsOf = (node: string) =>
      location
        .names()
        .filter((name) => name.startsWith(`${node}-000001/log`))
        .sort();
    const films = (atMs: number | null = null) => cluster.films({ backup: to, keyFile, atMs });
    const verify = () => {
      const request = { ...cluster.request, to, keyFile, release: null, verifies: true };
      return runBackup(connectCluster(undefined, cluster.environment), request, cluster.output);
    };
    return { ...location, verify, backUp, times, logsOf, films };
  }

  it('gets a new full copy if it lacks a file, and keeps the expired restore point that is still whole', async () => {
    const { backUp, times, logsOf, remove, films } = await backedUp();
    remove(logsOf('a1').at(-2)!);
    await expect(backUp({ keepMs: 1 })).rejects.toThrow(`cannot be restored: ${times[1]} to ${times[2]}`);
    expect([await films(Date.parse(times[0]!)), await films()]).toEqual([['alien'], ['alien', 'brazil', 'contact']]);
    aheadMs = 15 * DAY_MS;
    await backUp();
  });

  it('can still be restored if it lacks only a restore point in the middle, which a verification names', async () => {
    const { backUp, verify, remove, films } = await backedUp();
    remove('moment-000002.json');
    await backUp();
    expect(await films()).toEqual(['alien', 'brazil', 'contact']);
    await expect(verify()).rejects.toThrow('moment-000002.json is missing');
  });

  it.each([1, 2])('gets a new full copy if it lacks restore point %i and its last file', async (number) => {
    const { backUp, times, logsOf, remove, films } = await backedUp();
    remove(`moment-00000${number}.json`);
    remove(logsOf('a1').at(number - 4)!);
    await expect(backUp()).rejects.toThrow(`cannot be restored: ${times[number]}`);
    expect(await films()).toEqual(['alien', 'brazil', 'contact']);
    await backUp();
  });

  it.each([0, 1])('has a changed byte in file %i found within two weeks of daily runs', async (file) => {
    const { backUp, logsOf, corrupt, films } = await backedUp();
    corrupt(logsOf('a1')[file]!);
    const failures: unknown[] = [];
    for (aheadMs = DAY_MS; aheadMs <= 14 * DAY_MS; aheadMs += DAY_MS) await backUp().catch((error) => failures.push(error));
    expect(failures).toEqual([expect.objectContaining({ message: expect.stringContaining('cannot be restored') })]);
    expect(await films()).toEqual(['alien', 'brazil', 'contact']);
  });

  it('is verified on request, and a damaged copy is replaced even if its node is down at the time', async () => {
    const { backUp, verify, logsOf, corrupt, names } = await backedUp(['a', 'b', 'c']);
    await verify();
    expect(cluster.printed).toContainEqual(expect.stringMatching(/^all files of .* are intact$/));
    corrupt(logsOf('c1')[0]!);
    await cluster.stopNode('c1');
    await expect(verify()).rejects.toThrow('Other nodes have the same lists');
    expect(cluster.printed).toContainEqual(expect.stringMatching(/c1-000001\/log-\d+ is damaged$/));
    await cluster.startNode('c1');
    await cluster.allVote();
    await backUp();
    const folders = new Set(names().flatMap((name) => /^([abc]1-\d+)\//.exec(name)?.[1] ?? []));
    expect([...folders].sort()).toEqual(['a1-000001', 'b1-000001', 'c1-000001', 'c1-000006']);
  });
});

it('the next run finds a file that has been renamed', async () => {
  cluster = await WireCluster.startOne();
  for (let run = 0; run < 3; run++) await cluster.backUp();
  const [, file] = fs.globSync(cluster.in('backup/a1-000001/log-*')).sort();
  fs.renameSync(file!, cluster.in('backup/a1-000001/log-0000000000000000'));
  await expect(cluster.backUp()).rejects.toThrow(`${file} is missing`);
});

it('a check that fails deletes nothing, and does not keep the run from adding its restore point', async () => {
  cluster = await WireCluster.startOne();
  for (let run = 0; run < 3; run++) await cluster.backUp();
  await cluster.add('alien');
  vi.spyOn(StoredFiles.prototype, 'addsUpTo').mockRejectedValue(new Error('access denied'));
  await expect(cluster.backUp({ keepMs: 1 })).rejects.toThrow('could not be checked: access denied');
  expect([await cluster.films(), fs.existsSync(cluster.in('backup/moment-000001.json'))]).toEqual([['alien'], true]);
});
