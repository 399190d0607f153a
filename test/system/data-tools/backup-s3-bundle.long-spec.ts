/** The built commands find the bundle of the AWS SDK, and only a bucket needs it. */
import { execFile } from 'node:child_process';
import { cpSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { S3Server } from '../../../libs/data-tools/backup/testing/s3-server.js';
import { CLUSTER_ID, WireCluster } from '../../../libs/data-tools/backup/testing/wire-cluster.js';

let cluster: WireCluster;
let server: S3Server;
beforeAll(async () => {
  [cluster, server] = await Promise.all([WireCluster.start(), S3Server.start()]);
  await cluster.add('alien');
});
afterAll(() => Promise.all([cluster.end(), server.stop()]));

async function run(program: string, ...words: string[]): Promise<string> {
  const seeds = cluster.members.map(({ host, port }) => `${host}:${port}`).join();
  const env = {
    ...server.environment,
    TRIPTYCH_CLUSTER_ID: CLUSTER_ID,
    TRIPTYCH_SEEDS: seeds,
    TRIPTYCH_BACKUP_KEY: cluster.in('key'),
  };
  return (await promisify(execFile)(process.execPath, [program, ...words], { env })).stdout;
}

it('backs up into a bucket, and exports from it', async () => {
  await run('dist/apps/cli/main.js', 'backup', '--to', 's3://films/built');
  expect(await run('dist/apps/cli/main.js', 'export', 'favorites', '--from', 's3://films/built')).toContain('"alien"');
});

it('backs up into a directory without the SDK', async () => {
  const program = cluster.in('build/apps/cli/main.js');
  cpSync('dist/apps/cli/main.js', program);
  writeFileSync(cluster.in('build/package.json'), '{ "type": "module" }');
  symlinkSync(path.resolve('node_modules'), cluster.in('build/node_modules'));
  expect(await run(program, 'backup', '--to', cluster.in('backup'))).toContain('can be restored');
  await expect(run(program, 'backup', '--to', 's3://films/other')).rejects.toThrow('sdk-bucket.js');
});
