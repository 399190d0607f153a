/** Backups in a bucket of a real S3 server: versitygw, over a folder on this machine. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { homedir, tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { BucketStorage } from '../../../libs/data-tools/backup/storage/bucket-storage.js';
import { SdkBucket } from '../../../libs/data-tools/backup/storage/s3/sdk-bucket.js';
import { WireCluster } from '../../../libs/data-tools/backup/testing/wire-cluster.js';
import { isolatedAwsEnvironment } from '../../../libs/data-tools/backup/testing/s3-server.js';
import { lacks } from '../../support/capability.js';
import { eventually } from '../../support/local-cluster.js';

/** Where `go install` puts it, if it is not in the PATH. */
const PROGRAM = ['versitygw', path.join(process.env['GOPATH'] ?? path.join(homedir(), 'go'), 'bin', 'versitygw')].find(
  (file) => spawnSync(file, ['--version']).status === 0,
);
const BUCKET = 'films';

describe.skipIf(lacks('s3', PROGRAM === undefined ? 'versitygw is not installed' : null))(
  'a real S3 server',
  { timeout: 300_000 },
  () => {
    const scratch = mkdtempSync(path.join(tmpdir(), 'triptych-s3-'));
    let server: ChildProcess;
    let ended: Promise<unknown>;
    let bucket: SdkBucket;

    beforeAll(async () => {
      const port = await freePort();
      mkdirSync(path.join(scratch, 'objects', BUCKET), { recursive: true });
      const [id, secret] = ['test', randomBytes(16).toString('hex')];
      server = spawn(PROGRAM!, ['--port', `127.0.0.1:${port}`, 'posix', path.join(scratch, 'objects')], {
        env: { ...process.env, ROOT_ACCESS_KEY: id, ROOT_SECRET_KEY: secret },
        stdio: 'ignore',
      });
      ended = once(server, 'exit');
      const endpoint = `http://127.0.0.1:${port}`;
      const environment = { ...isolatedAwsEnvironment(endpoint), AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret };
      for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value);
      await eventually(async () => (await fetch(endpoint).catch(() => null)) !== null, 60_000, 'the S3 server listens');
      bucket = await SdkBucket.open(BUCKET, () => {});
    });
    afterAll(async () => {
      vi.unstubAllEnvs();
      server.kill();
      await ended;
      rmSync(scratch, { recursive: true });
    });

    it('takes large files in parts, and gives them back', async () => {
      const [file, copy] = [path.join(scratch, 'file'), path.join(scratch, 'copy')];
      const content = randomBytes(21 * 1024 * 1024 + 5);
      writeFileSync(file, content);
      for (let i = 0; i < 2; i++) await bucket.upload('a b/ü&+(1)', file);
      expect([...(await bucket.list('a b/'))]).toEqual([['a b/ü&+(1)', content.length]]);
      await bucket.download('a b/ü&+(1)', content.length, copy);
      expect(readFileSync(copy).equals(content)).toBe(true);
    });

    it('lets only one of two runs add a restore point', async () => {
      const storage = new BucketStorage(`s3://${BUCKET}/twice`);
      await storage.write('moment', Buffer.from('one'), { isNew: true });
      await storage.write('moment', Buffer.from('one'), { isNew: true }); // a repeated request
      await expect(storage.write('moment', Buffer.from('two'), { isNew: true })).rejects.toThrow('another backup');
      expect(await storage.read('moment')).toEqual(Buffer.from('one'));
    });

    it('names the region of a bucket that is in another one, and uses it', async () => {
      const warnings: string[] = [];
      vi.stubEnv('AWS_REGION', 'eu-test-1');
      const elsewhere = await SdkBucket.open(BUCKET, (line) => warnings.push(line)).finally(() => vi.stubEnv('AWS_REGION', ''));
      expect((await elsewhere.list('nothing/')).size).toBe(0);
      expect(warnings).toEqual([expect.stringContaining('AWS_REGION=us-east-1')]);
    });

    it('has backups that are continued, pruned and restored', async () => {
      const cluster = await WireCluster.startOne();
      const [to, keyFile] = [`s3://${BUCKET}/nightly`, cluster.in('key')];
      try {
        for (const film of ['alien', 'brazil', 'contact']) {
          await cluster.add(film);
          await cluster.backUp({ to, keyFile });
        }
        await cluster.backUp({ to, keyFile, keepMs: 1 });
        expect(await cluster.films({ backup: to, keyFile })).toEqual(['alien', 'brazil', 'contact']);
        expect([...(await bucket.list('nightly/moment-')).keys()]).toEqual(
          [2, 3, 4].map((number) => `nightly/moment-00000${number}.json`),
        );
        expect(existsSync(cluster.in('backup'))).toBe(false);
      } finally {
        await cluster.end();
      }
    });
  },
);

async function freePort(): Promise<number> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  return port;
}
