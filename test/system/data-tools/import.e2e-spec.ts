/** Runs `triptych import` and `triptych catalog` against a local cluster, from files and from a Redis server that devices continue to use. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { lastValueFrom } from 'rxjs';
import { connectCluster } from '@app/cluster-admin';
import { publishList } from '@app/privacy';
import { connectListStore, whenReady } from '@app/store-client';
import { callContext } from '../../../libs/data-tools/backup/restore/list-changes.js';
import { storeOptionsOf } from '../../../libs/data-tools/backup/restore/restore-lists.js';
import { triptych } from '../../../apps/cli/src/testing/triptych.js';
import { NO_REDIS, startRedis } from '../../../libs/data-tools/import/testing/redis-server.js';
import { lacks } from '../../support/capability.js';
import { eventually, localCluster, type LocalCluster } from '../../support/local-cluster.js';
import { patientRequest } from '../../support/patient-requests.js';

describe('import', () => {
  let cluster: LocalCluster;
  beforeAll(async () => {
    cluster = await localCluster({ zones: 1, nodesPerZone: 1 });
  });
  afterAll(async () => cluster?.end());

  const begin = (...words: string[]) => {
    const child = spawn(
      process.execPath,
      [path.resolve('dist/apps/cli/main.js'), 'import', ...words, '--data', cluster.dataDirectory],
      { stdio: ['ignore', 'pipe', 'pipe'] },
    );
    const said: string[] = [];
    for (const stream of [child.stdout!, child.stderr!])
      stream.on('data', (bytes: Buffer) => void said.push(...String(bytes).trim().split('\n')));
    return { child, said, ended: once(child, 'close').then(([code]) => code as number | null) };
  };

  it('adds the lists of a file', async () => {
    const file = path.join(cluster.dataDirectory, 'lists.csv');
    writeFileSync(
      file,
      'Member ID;Movie;Added At\nann;alien-1979;05.01.2024 13:04\nann;heat-1995;06.01.2024 20:15\nbob;heat-1995;16.01.2024 20:15\n',
    );
    const refused = begin(file, '--follow');
    expect(await refused.ended).toBe(2);
    expect(refused.said).toEqual(['triptych: --follow applies only to Redis and Cassandra']);
    const { said, ended } = begin(file);
    expect(await ended, said.join('\n')).toBe(0);
    expect(said.at(-1)).toBe('2 lists found, 2 imported, 3 items added');
    expect(await cluster.films('a', 'ann')).toEqual(['alien-1979', 'heat-1995']);
  });

  it('prints only the summary on standard output with --json', async () => {
    const file = path.join(cluster.dataDirectory, 'more.csv');
    writeFileSync(file, 'user,film\neve,alien-1979\neve,heat-1995\n');
    const { child, ended } = begin(file, '--json');
    let json = '';
    child.stdout.on('data', (bytes: Buffer) => void (json += String(bytes)));
    expect(await ended).toBe(0);
    const counts = { lists: 1, failedLists: 0, copiedLists: 1, copiedItems: 2, outdatedItems: 0, discardedItems: 0 };
    const none = { removedItems: 0, erasedItems: 0, withheldItems: 0 };
    expect(JSON.parse(json)).toEqual({ table: 'favorites', isComplete: true, ...counts, ...none });
  });

  it("checks values with an application's compiled module, and exits although that module keeps a timer", async () => {
    const connection = connectListStore(await storeOptionsOf(connectCluster(cluster.dataDirectory, {})));
    await whenReady(connection);
    const list = { table: 'user-maps', name: 'pairs', declaredAs: 'pairs', isShared: false, schema: {} };
    await lastValueFrom(publishList(connection.store, list, callContext)).finally(() => connection.close());
    const [file, module] = [path.join(cluster.dataDirectory, 'pairs.csv'), path.join(cluster.dataDirectory, 'lists.cjs')];
    writeFileSync(file, 'user,item,value\nann,a,2\nann,b,3\n');
    writeFileSync(
      module,
      `const load = require('node:module').createRequire(${JSON.stringify(path.resolve('package.json'))});
      const value = load('zod').z.int().refine((count) => count % 2 === 0, 'is odd');
      exports.pairs = { name: 'pairs', list: { kind: 'map', value } };
      setInterval(() => {}, 1000);`,
    );
    const { said, ended } = begin(file, '--list', 'pairs', '--declaration', module);
    expect([await ended, said]).toEqual([1, [expect.stringMatching(/line 3: .* is odd \(the value is 3\)$/)]]);
    writeFileSync(file, 'user,item,value\nann,a,2\n');
    expect(await begin(file, '--list', 'pairs', '--declaration', module, '--dry-run').ended).toBe(0);
  });

  it.skipIf(lacks('redis', NO_REDIS))('follows what devices change in Redis', async () => {
    const server = await startRedis();
    const redis = new Redis(server.port, '127.0.0.1');
    try {
      await redis.rpush('favorites:cleo', 'alien-1979');
      await redis.rpush('favorites:dan', 'alien-1979', 'heat-1995');
      const { child, said, ended } = begin(
        `redis://127.0.0.1:${server.port}`,
        '--key-pattern',
        'favorites:{user}',
        '--undated',
        '2024-12-31',
        '--follow',
      );
      await eventually(() => said.some((line) => line.startsWith('copied: everything')), 30_000, 'the lists are copied');
      expect(said).toContain('2 lists found, 2 imported, 3 items added');
      await redis.del('favorites:cleo');
      await redis.rpush('favorites:dan', 'brazil');
      await eventually(
        async () => (await cluster.films('a', 'cleo')).length === 0 && (await cluster.films('a', 'dan')).length === 3,
        30_000,
        'the changes are copied',
      );
      child.kill('SIGTERM');
      expect(await ended, said.join('\n')).toBe(0);
    } finally {
      redis.disconnect();
      await server.stop();
    }
  });

  it("replaces the sample films, finds a person's list among the new ones, and removes a film", async () => {
    const file = (name: string, content: string): string => {
      writeFileSync(path.join(cluster.dataDirectory, name), content);
      return path.join(cluster.dataDirectory, name);
    };
    const run = async (...args: string[]): Promise<string[]> => {
      const { code, lines, errors } = await triptych([...args, '--data', cluster.dataDirectory]);
      expect(code, errors.join('\n')).toBe(0);
      return lines;
    };
    const json = async (...args: string[]): Promise<unknown> => JSON.parse((await run(...args, '--json')).join('\n'));
    const titles = async (): Promise<string> => {
      const { body } = await patientRequest(() => cluster.at('a').get('/v1/users/fay/favorites?include=film'));
      return JSON.stringify(body.items.map(({ film }: { film: { title: string } | null }) => film && film.title));
    };

    expect(await json('catalog', 'samples')).toMatchObject({ total: expect.toSatisfy((total) => total > 3_000) });
    const films = file('films.csv', 'Title;Year;Genres;Shelf\nAlien;1979;Horror|Sci-Fi;007\nRan;1985;Drama;\n');
    expect(await json('catalog', 'import', films, '--custom', 'Shelf', '--replace')).toMatchObject({
      added: 1,
      changed: 1,
      total: 2,
    });
    const { body } = await patientRequest(() => cluster.at('a').get('/v1/films/alien-1979'));
    expect(body).toMatchObject({ genre: 'Horror', custom: { Shelf: '007' } });

    const list = file(
      'watchlist.csv',
      'Date,Name,Year,Letterboxd URI\n2024-02-01,Ran,1985,\n2024-01-01,Heat,1995,\n2024-01-01,Alien,1979,\n',
    );
    expect(await json('import', list, '--user', 'fay')).toMatchObject({ added: 2, missing: [{ title: 'Heat' }] });
    await eventually(async () => (await titles()) === '["Ran","Alien"]', 30_000, 'the list shows the new films');

    const exported = file('export.csv', (await run('catalog', 'export')).join('\n'));
    expect(await json('catalog', 'remove', 'ran-1985')).toMatchObject({ removed: 1, total: 1 });
    await eventually(async () => (await titles()) === '[null,"Alien"]', 30_000, 'the list keeps the removed film');
    expect(await json('catalog', 'import', exported)).toMatchObject({ added: 1, unchanged: 1 });
  });
});
