/** `backup`, `restore` and `export` with the variables of a production deployment. */
import fs from 'node:fs';
import { readClusterFile } from '@app/cluster-admin';
import type { Environment } from '@app/environment';
import { plainOutput, type Output } from '@app/terminal';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { S3Server } from '../../../../libs/data-tools/backup/testing/s3-server.js';
import { WireCluster } from '../../../../libs/data-tools/backup/testing/wire-cluster.js';
import { runCommand } from '../program.js';
import { triptych } from '../testing/triptych.js';

const run = async (args: string, environment: Environment): Promise<string[]> => {
  const result = await triptych(args.split(' '), environment);
  expect(result).toMatchObject({ code: 0 });
  return result.lines;
};

describe('the backup commands', () => {
  let cluster: WireCluster;
  let environment: Environment;
  beforeAll(async () => {
    cluster = await WireCluster.start();
    ({ environment } = cluster);
  });
  afterAll(() => cluster.end());

  it('back up into a bucket with the settings of a gateway, and put back what was removed from the running cluster', async () => {
    const server = await S3Server.start();
    onTestFinished(async () => {
      vi.unstubAllEnvs();
      await server.stop();
    });
    for (const [name, value] of Object.entries(server.environment)) vi.stubEnv(name, value);
    const [backup, key] = ['s3://films/nightly', cluster.in('key')];
    await cluster.add('alien', 'brazil');
    expect((await run(`backup --to ${backup} --key-file ${key} --mb-per-second 100`, environment)).at(-1)).toMatch(
      /^the cluster can be restored to 2/,
    );
    await cluster.remove('alien');
    expect(await run(`restore --from ${backup} --user ann`, { ...environment, TRIPTYCH_BACKUP_KEY: key })).toEqual([
      'favorites: changed 1 item of 1 user',
      '1 item put back, in 1 list',
    ]);
    // The restore returns once two of the three nodes have the film, so b1 may receive it later.
    await expect.poll(() => cluster.filmsOn('b1'), { timeout: 10_000 }).toEqual(['alien', 'brazil']);
  });

  it('restore a store node with its own settings', async () => {
    const backup = cluster.in('plain');
    await run(`backup --to ${backup}`, environment);
    const members = cluster.members.map((member) => ({ ...member, region: 'here', weight: 1 }));
    const node = {
      ...{
        TRIPTYCH_CLUSTER_ID: 'new',
        TRIPTYCH_NODE_ID: 'b1',
        TRIPTYCH_ZONE: 'zone-b',
        TRIPTYCH_REGION: 'here',
        TRIPTYCH_MEMBERS: JSON.stringify(members),
      },
      ...{
        TRIPTYCH_SEEDS: environment['TRIPTYCH_SEEDS'],
        TRIPTYCH_PORT_WIRE: '1',
        TRIPTYCH_PORT_ADMIN: '2',
        TRIPTYCH_DATA_DIR: cluster.in('new'),
      },
      ...{ TRIPTYCH_SECRET_FILE: cluster.in('secret'), TRIPTYCH_ADMIN_TOKEN_FILE: cluster.in('token') },
    };
    expect((await run(`restore --from ${backup}`, node)).at(-1)).toBe(
      'b1 is restored. Start the store nodes once all of them are restored.',
    );
    expect(JSON.parse(fs.readFileSync(cluster.in('new', 'identity.json'), 'utf8'))).toMatchObject({
      clusterId: 'new',
      nodeId: 'b1',
    });
  });

  it('restore a local cluster with --data, and print the command that starts it', async () => {
    const [backup, data] = [cluster.in('for-local'), cluster.in('local')];
    await run(`backup --to ${backup}`, environment);
    const lines = await run(`restore --from ${backup} --data ${data} --nodes-per-zone 2`, { TRIPTYCH_DATA_DIR: cluster.in('x') });
    expect(lines.at(-1)).toBe(`The cluster is restored. Start it with: npx triptych start --data ${data}`);
    expect(readClusterFile(data)).toMatchObject({ zones: 3, nodesPerZone: 2 });
  });

  it('report their progress, and ask for a low priority or a reliable output', async () => {
    await cluster.add('contact');
    const backup = cluster.in('watched');
    const eventsOf = async (args: string): Promise<string[]> => {
      const events: string[] = [];
      const progress: Output['progress'] = ({ label, total }) => ({
        update: () => {},
        end: () => void events.push(`${label} ${total}`),
      });
      const ports = { lowerPriority: () => void events.push('low'), failOnOutputError: (text: string) => void events.push(text) };
      await runCommand(args.split(' '), { ...ports, environment, build: 'dist', output: { ...plainOutput(() => {}), progress } });
      return events;
    };
    const reading = 'reading the backup 3';
    expect(await eventsOf(`backup --to ${backup}`)).toEqual(['low', 'backing up 3']);
    expect(await eventsOf(`backup --to ${cluster.in('probed')} --probe 1 a1`)).toEqual([]);
    expect(await eventsOf(`export favorites --from ${backup}`)).toEqual(['the export is incomplete', reading, 'exporting 1']);
    expect(await eventsOf(`restore --from ${backup} --table favorites`)).toEqual([reading, 'comparing 1', 'restoring 1']);
    expect(await eventsOf(`restore --from ${backup} --data ${cluster.in('watched-data')}`)).toEqual([reading]);
  });

  const [early, late] = ['2026-12-24T18:00Z', '2026-12-24T19:00Z'];
  it.each([
    ['backup', {}, /--to <dir> is required/],
    ['backup a1 --to x', {}, /too many arguments/],
    [
      'backup --to x',
      { TRIPTYCH_SEEDS: 'a1' },
      /TRIPTYCH_CLUSTER_ID is not set.*\nTRIPTYCH_SEEDS is "a1": expected a comma-separated list of host:port/,
    ],
    [
      'backup --to x',
      { TRIPTYCH_CLUSTER_ID: 'x', TRIPTYCH_SEEDS: 'a1:1', TRIPTYCH_TLS: 'required' },
      /TRIPTYCH_TLS_DIR is not set/,
    ],
    ['backup --to x --mb-per-second fast', {}, /--mb-per-second is "fast": expected a number/],
    ['backup --to x --keep long', {}, /--keep is "long": expected a duration/],
    ['backup --to x --every 1m', {}, /need a retention.*--keep forever/],
    ['backup schedule --to x --every 1m', {}, /need a retention.*--keep forever/],
    ['backup --to x --every 1s', {}, /--every is "1s": expected at least 5s/],
    ['backup --to x --key-file=', {}, /--key-file is "": expected a local path/],
    ['export favorites --at 2026-12-01T00:00:00Z', {}, /need --from <dir>/],
    ['export --from x', {}, /specify a table, or pass --list/],
    ['export films --from x', {}, /there is no table "films": choose one of favorites, catalog/],
    ['restore --from x --key-file s3://films/key', {}, /--key-file is "s3:..films.key": expected a local path, not a URL/],
    ['restore --from x', { TRIPTYCH_BACKUP_KEY: 'nas:key' }, /TRIPTYCH_BACKUP_KEY is "nas:key": expected a local path/],
    ['restore --from gs://films', {}, /"gs:..films": expected a local path or s3:/],
    ['restore --from x --at now', {}, /--at is "now": expected a date and time/],
    ['restore --from x --user a/b', {}, /--user is "a.b": expected 1 to 128 characters/],
    ['restore --from x --user ann --group smith', {}, /cannot be used with/],
    ['restore --from x --user ann --with-removed', {}, /--with-removed needs --table/],
    [`restore --from x --undo-removals ${early}`, {}, /needs exactly two times/],
    [`restore --from x --undo-removals ${late} ${early}`, {}, /is not before/],
    [`restore --from x --undo-removals ${early} ${late} --at ${late}`, {}, /cannot be used with/],
    ['restore --from x --zones 0', {}, /--zones is "0": expected a whole number from 1 to 9/],
    ['restore --from x --user ann --zones 1', {}, /apply only to the restore of a whole local cluster/],
    ['restore --from x', { TRIPTYCH_SEEDS: 'a1:1' }, /TRIPTYCH_DATA_DIR is not set/],
    ['restore --from x', { TRIPTYCH_DATA_DIR: 'x' }, /TRIPTYCH_NODE_ID is not set/],
  ])('reject `%s` with %o', async (args, variables, message) => {
    expect(await triptych(args.split(' '), variables)).toEqual({ code: 2, lines: [], errors: [expect.stringMatching(message)] });
  });
});
