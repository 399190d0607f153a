import fs from 'node:fs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { readClusterFile } from '@app/cluster-admin';
import { restoreCluster } from '@app/local-cluster';
import { WireCluster } from '../testing/wire-cluster.js';
import { S3Server } from '../testing/s3-server.js';
import { RETRY_POLICY } from './s3/bucket-connection.js';

const BACKUP = 's3://films/nightly';
let cluster: WireCluster;
let server: S3Server;
beforeEach(async () => {
  [cluster, server] = await Promise.all([WireCluster.startOne(), S3Server.start()]);
  for (const [name, value] of Object.entries(server.environment)) vi.stubEnv(name, value);
});
afterEach(async () => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
  await Promise.all([cluster.end(), server.stop()]);
});

const backUp = (more = {}): Promise<number> => cluster.backUp({ to: BACKUP, keyFile: cluster.in('key'), ...more });
const films = (atMs: number | null = null): Promise<string[]> =>
  cluster.films({ backup: BACKUP, keyFile: cluster.in('key'), atMs });

describe('a backup in a bucket', () => {
  it('is continued, restored and pruned like one in a directory, and is encrypted', async () => {
    await cluster.add('alien');
    await backUp();
    await cluster.add('brazil');
    await backUp();
    expect(await films()).toEqual(['alien', 'brazil']);
    expect([...server.objects.keys()].every((key) => key.startsWith('nightly/'))).toBe(true);
    expect([...server.objects.values()].filter(({ bytes }) => bytes.includes('alien') || bytes.includes('zone-a'))).toEqual([]);
    await restoreCluster(
      { backup: BACKUP, keyFile: cluster.in('key'), atMs: null, dataDirectory: cluster.in('new'), layout: {} },
      cluster.output,
    );
    expect(readClusterFile(cluster.in('new'))?.zones).toBe(1);
    expect(fs.readdirSync(cluster.in('new')).sort()).toEqual(['a1', 'cluster.json', 'cluster.secret', 'lock']);

    for (let i = 0; i < 2; i++) await backUp({ keepMs: 1 });
    expect([...server.objects.keys()].filter((key) => key.includes('moment-'))).toEqual(
      [2, 3, 4].map((number) => `nightly/moment-00000${number}.json`),
    );
    expect(await films()).toEqual(['alien', 'brazil']);

    // The files are the same as in a directory.
    for (const [key, { bytes }] of server.objects) {
      const file = cluster.in(key);
      fs.mkdirSync(file.slice(0, file.lastIndexOf('/')), { recursive: true });
      fs.writeFileSync(file, bytes);
    }
    expect(await cluster.films({ backup: cluster.in('nightly'), keyFile: cluster.in('key') })).toEqual(['alien', 'brazil']);
  });

  it('is as it was after a run that failed at any request, and the next run adds the restore point', async () => {
    await cluster.add('alien');
    await backUp();
    // Only the first run writes the id of the key.
    const requests = server.requests.filter((request) => request.startsWith('PUT') && !request.includes('key-'));
    expect(requests.length).toBeGreaterThan(2);
    const count = requests.length;
    for (let failing = 0; failing < count; failing++) {
      await cluster.add(`film-${failing}`);
      const before = await films();
      let writes = 0;
      server.faultFor = (request) => (request.startsWith('PUT') && writes++ === failing ? 'refuse' : null);
      await expect(backUp()).rejects.toThrow('AccessDenied');
      server.faultFor = () => null;
      expect(await films()).toEqual(before);
      await backUp();
      expect(await films()).toEqual([...before, `film-${failing}`]);
    }
  });

  it('survives throttling and broken connections at every request', async () => {
    vi.spyOn(RETRY_POLICY, 'firstDelayMs', 'get').mockReturnValue(1);
    const seen = new Map<string, number>();
    server.faultFor = (request) => {
      seen.set(request, (seen.get(request) ?? 0) + 1);
      return seen.get(request) === 1 ? (seen.size % 2 === 0 ? 'throttle' : 'lose') : null;
    };
    await cluster.add('alien');
    await backUp();
    expect(await films()).toEqual(['alien']);
  });

  it('does not let two runs at the same time add the same restore point', async () => {
    await backUp();
    let isFirst = true;
    server.faultFor = (request) => {
      if (request === 'PUT nightly/moment-000002.json' && isFirst) {
        isFirst = false;
        server.objects.set('nightly/moment-000002.json', server.objects.get('nightly/moment-000001.json')!);
      }
      return null;
    };
    await expect(backUp()).rejects.toThrow('another backup to s3://films/nightly is running: try again');
  });

  it('belongs to one of two first runs at the same time, if each has a key of its own', async () => {
    await cluster.add('alien');
    const keys = [cluster.in('key-1'), cluster.in('key-2')];
    const runs = await Promise.allSettled(keys.map((keyFile) => backUp({ keyFile })));
    const rejected = runs.findIndex(({ status }) => status === 'rejected');
    expect(runs[rejected]).toMatchObject({
      reason: {
        message: expect.stringMatching(
          /^another backup to s3:..films.nightly was started with a different key \(\w{8}, not \w{8}\): specify that key with --key-file/,
        ) as unknown,
      },
    });
    expect(runs[1 - rejected]).toMatchObject({ status: 'fulfilled' });
    expect(await cluster.films({ backup: BACKUP, keyFile: keys[1 - rejected]! })).toEqual(['alien']);
  });

  it('needs a key, and names what is missing or wrong', async () => {
    await expect(backUp({ keyFile: null })).rejects.toThrow('a backup in a bucket is always encrypted');
    await expect(backUp({ to: 's3://other/x' })).rejects.toThrow('s3://other/x cannot be used: NoSuchBucket');
    await backUp();
    const log = [...server.objects.keys()].find((key) => key.includes('/log-'))!;
    server.objects.delete(log);
    await expect(films()).rejects.toThrow(`the backup is incomplete: s3://films/${log} is missing`);
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', '');
    await expect(backUp()).rejects.toThrow('AWS_SECRET_ACCESS_KEY is not set');
  });
});
