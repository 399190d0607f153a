/** The commands `backup` and `restore` for clusters on several machines, with the environment variables that they read. */
import fs from 'node:fs';
import type { Environment } from '@app/environment';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { S3Server } from './testing/s3-server.js';
import { CLUSTER_ID, WireCluster } from './testing/wire-cluster.js';
import { runMachinesCommand } from './machines-command.js';

const run = async (words: string, environment: Environment): Promise<string[]> => {
  const said: string[] = [];
  expect(await runMachinesCommand(words.split(' '), environment, null, (line) => said.push(line))).toBe(0);
  return said;
};

describe('the commands for several machines', () => {
  let cluster: WireCluster;
  let environment: Environment;
  beforeAll(async () => {
    cluster = await WireCluster.start();
    environment = {
      TRIPTYCH_CLUSTER_ID: CLUSTER_ID,
      TRIPTYCH_SEEDS: cluster.members.map(({ host, port }) => `${host}:${port}`).join(),
    };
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
    expect((await run(`backup --to ${backup} --key ${key} --rate 100`, environment)).at(-1)).toMatch(
      /^the cluster can be restored to 2/,
    );
    await cluster.remove('alien');
    expect(await run(`restore --from ${backup} --user ann`, { ...environment, TRIPTYCH_BACKUP_KEY: key })).toEqual([
      '1 item put back, in 1 list',
    ]);
    // The film is back once two nodes have it, and this one may be the third.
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
      'b1 is restored. Start the store nodes when all of them are.',
    );
    expect(JSON.parse(fs.readFileSync(cluster.in('new', 'identity.json'), 'utf8'))).toMatchObject({
      clusterId: 'new',
      nodeId: 'b1',
    });
  });

  it.each([
    ['backup', {}, /^usage: npm run backup -- --to DIR/],
    ['backup --to x --data y', {}, /^Unknown option '--data'/],
    ['backup --to x', { TRIPTYCH_SEEDS: 'a1' }, /TRIPTYCH_CLUSTER_ID is not set.*\nTRIPTYCH_SEEDS is "a1": expected host:port/],
    [
      'backup --to x',
      { TRIPTYCH_CLUSTER_ID: 'x', TRIPTYCH_SEEDS: 'a1:1', TRIPTYCH_TLS: 'required' },
      /TRIPTYCH_TLS_DIR is not set/,
    ],
    ['backup --to x --rate fast', {}, /--rate is "fast": expected a number of MB a second/],
    ['backup --to x --key=', {}, /--key is "": expected a local path/],
    ['restore --from x --key s3://films/key', {}, /--key is "s3:..films.key": expected a local path, not a URL/],
    ['restore --from x', { TRIPTYCH_BACKUP_KEY: 'nas:key' }, /TRIPTYCH_BACKUP_KEY is "nas:key": expected a local path/],
    ['restore --from gs://films', {}, /"gs:..films": expected a local path or s3:/],
    ['restore --at now', {}, /^usage: npm run restore -- --from DIR/],
    ['restore --from x --at now', {}, /--at is "now": expected a date and time/],
    ['restore --from x --user ann --table favorites', {}, /^usage: /],
    ['restore --from x', {}, /TRIPTYCH_DATA_DIR is not set/],
  ])('`%s` with %o is refused', async (words, settings, message) => {
    await expect(runMachinesCommand(words.split(' '), settings, null, () => {})).rejects.toThrow(message);
  });
});
