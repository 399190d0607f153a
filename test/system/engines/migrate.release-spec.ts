/**
 * Runs `triptych migrate` from a real Cassandra to a real cluster and back, while devices add, remove and read films in all
 * zones. The copy is killed at random points in both directions, and a zone is killed during the first cutover.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { Test } from '@nestjs/testing';
import { AS_SERVICE, FavoritesService, TriptychModule } from '@triptych-queue/triptych/nest';
import { environmentOfCluster } from '../../../libs/cluster/cluster-admin/client-variables.js';
import { DATACENTER } from '../../../libs/local-cluster/src/cassandra/node-settings.js';
import { createSchema } from '@app/cassandra-store/testing';
import { type CallContext, STORED_TABLES, type Operation, zoneId } from '@app/contracts';
import { migrateConfiguration } from '@app/environment';
import { checkHistory } from '@app/history';
import { connectListStore, whenReady } from '@app/store-client';
import { SeededRandom, systemClock } from '@app/time';
import { lastValueFrom } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { blockingSession } from '../../support/blocking-session.js';
import { lacks } from '../../support/capability.js';
import { NO_CASSANDRA, runCassandra, type RunningCassandra } from '../../support/cassandra.js';
import { expectNoFailures } from '../../support/failed-requests.js';
import { concurrently, eventually, localCluster, type LocalCluster } from '../../support/local-cluster.js';
import { patientRequest } from '../../support/patient-requests.js';
import { RecordedDevices } from '../../support/load/recorded-devices.js';

/** Enough for several lists in each part of the table. */
const USERS = Number(process.env['TRIPTYCH_LISTS'] ?? 400);
const SOON_MS = 120_000 + USERS * 10;
const FILMS = ['alien', 'brazil'];
const AT_ONCE = 16;
/** The number of parts into which the command divides a table. */
const PARTS = 64;
/** How often the copy is killed in each direction. */
const KILLS = 2;

interface Command {
  readonly child: ChildProcess;
  readonly said: string[];
  readonly ended: Promise<number | null>;
}

describe.skipIf(lacks('cassandra', NO_CASSANDRA))('migrate, between Cassandra and store nodes', () => {
  let cassandra: RunningCassandra | undefined;
  let cluster: LocalCluster;
  let devices: RecordedDevices | undefined;
  beforeAll(async () => {
    cassandra = await runCassandra();
    const { contactPoints } = cassandra;
    const session = blockingSession({ contactPoints, datacenter: DATACENTER, rack: 'zone-a' });
    await createSchema(
      { execute: async (...words) => session.execute(...words) },
      { keyspace: 'triptych', datacenter: DATACENTER, replicationFactor: 1 },
      STORED_TABLES,
    );
    await session.close();
    const environment = { ...process.env, TRIPTYCH_USER_LIMIT: '100000', TRIPTYCH_CASSANDRA_DATACENTER: DATACENTER };
    const load = () => Promise.reject(new Error('the sample films must not be loaded into the target of a migration'));
    cluster = await localCluster({ nodesPerZone: 1, migration: { from: 'cassandra', contactPoints }, environment, load });
  }, 300_000);
  afterAll(async () => {
    await devices?.stop();
    await cluster?.end();
    await cassandra?.end();
  });

  const begin = (...words: string[]): Command => {
    const program = path.resolve('dist/apps/cli/main.js');
    const child = spawn(process.execPath, [program, 'migrate', ...words, '--data', cluster.dataDirectory], {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, TRIPTYCH_CASSANDRA_DATACENTER: DATACENTER },
    });
    const said: string[] = [];
    for (const stream of [child.stdout!, child.stderr!])
      stream.on('data', (bytes: Buffer) => void said.push(...String(bytes).trim().split('\n')));
    return { child, said, ended: once(child, 'close').then(([code]) => code as number | null) };
  };
  const ends = async (code: number, ...words: string[]): Promise<string> => {
    const { said, ended } = begin(...words);
    const found = await ended;
    console.log(`migrate ${words.join(' ')}: ${said.join(' | ')}`);
    const report = path.join(cluster.dataDirectory, 'differences.jsonl');
    expect(found, [...said, ...(existsSync(report) ? [readFileSync(report, 'utf8').slice(0, 2_000)] : [])].join('\n')).toBe(code);
    return said.at(-1) ?? '';
  };
  const run = (...words: string[]): Promise<string> => ends(0, ...words);
  const end = async ({ child, ended }: Command, signal: NodeJS.Signals): Promise<void> => {
    child.kill(signal);
    await ended;
  };

  const partsCopied = (): number => {
    const progress = path.join(cluster.dataDirectory, 'migration');
    return existsSync(progress)
      ? readdirSync(progress, { recursive: true, encoding: 'utf8' }).filter((name) => /favorites-\d+-of-\d+$/.test(name)).length
      : 0;
  };
  /** Starts a copy and kills it after a random number of parts, `KILLS` times. */
  const copyAndKill = async (random: SeededRandom): Promise<void> => {
    const before = partsCopied();
    const points = Array.from({ length: KILLS }, () => 1 + random.below(PARTS)).sort((a, b) => a - b);
    for (const point of points) {
      const copying = begin('copy');
      await eventually(() => partsCopied() >= before + point, SOON_MS, `${point} parts are copied`);
      await end(copying, 'SIGKILL');
    }
    console.log(`killed after ${points.join(', ')} of ${PARTS} parts`);
  };

  /** Starts an application that connects to Cassandra with `seeds`, and lacks the option `migration`. */
  async function unawareApplication() {
    const variables = environmentOfCluster(cluster.dataDirectory, { TRIPTYCH_CASSANDRA_DATACENTER: DATACENTER });
    const { seeds, clusterId, zone, replicationFactor, cassandra: keyspace } = migrateConfiguration(variables);
    const options = { seeds, clusterId, zone, replicationFactor, cassandra: keyspace, connectTimeoutMs: SOON_MS };
    const app = await (await Test.createTestingModule({ imports: [TriptychModule.forRoot(options)] }).compile()).init();
    onTestFinished(() => app.close());
    const favorites = app.get(FavoritesService);
    const acknowledged: string[] = [];
    let count = 0;
    return {
      acknowledged,
      /** Resolves to whether a new film was acknowledged. */
      add: (): Promise<boolean> => {
        const film = `film-${count++}`;
        const added = lastValueFrom(favorites.add({ user: 'dee', film }, AS_SERVICE));
        return added.then(
          () => acknowledged.push(film) > 0,
          () => false,
        );
      },
      read: () => lastValueFrom(favorites.page({ user: 'dee', limit: 100 }, AS_SERVICE)),
    };
  }

  /** Changes one item of each list in the store nodes only. A third of the lists each get a missing, extra or changed item. */
  async function plantDifferences(): Promise<Map<string, object>> {
    const connection = connectListStore({
      seeds: cluster.processes.filter(({ role }) => role === 'store'),
      clusterId: cluster.clusterId,
      nodeName: 'test',
      zone: zoneId('zone-a'),
    });
    const context = (): CallContext => ({
      deadlineMs: systemClock.monotonicMs() + 10_000,
      traceId: 'planted',
      priority: 'write',
      principal: { kind: 'service', name: 'test' },
    });
    const value = Uint8Array.of(1, 2, 3);
    const kinds: readonly (readonly [string, string, readonly Operation[]])[] = [
      ['missing', 'alien', [{ kind: 'remove' }]],
      ['extra', 'planted', [{ kind: 'add', value }]],
      // An add by itself would keep the existing item's value.
      ['changed', 'brazil', [{ kind: 'remove' }, { kind: 'add', value }]],
    ];
    const planted = new Map<string, object>();
    try {
      await whenReady(connection, 30_000);
      await concurrently(
        Array.from({ length: USERS }, (_, at) => at),
        AT_ONCE,
        async (at) => {
          const [kind, item, operations] = kinds[at % 3]!;
          for (const operation of operations)
            await lastValueFrom(
              connection.store.write({ table: 'favorites', row: `user-${at}`, item, operation, level: 'QUORUM' }, context()),
            );
          planted.set(`user-${at}`, { missing: [], extra: [], changed: [], misplaced: [], [kind]: [item] });
        },
      );
    } finally {
      connection.close();
    }
    return planted;
  }

  it(
    'moves all lists there and back, without a lost add or a removed film that returns',
    async () => {
      for (let first = 0; first < USERS; first += AT_ONCE) {
        await Promise.all(
          Array.from({ length: Math.min(AT_ONCE, USERS - first) }, async (_, at) => {
            // Cassandra can be slow just after it has started.
            for (const film of FILMS)
              await eventually(
                async () =>
                  (await cluster.at('abc'[at % 3]!).put(`/v1/users/user-${first + at}/favorites/${film}`)).status === 200,
                60_000,
                'the film is added',
              );
          }),
        );
      }
      const device = { level: 'QUORUM', keepsToken: true } as const;
      devices = new RecordedDevices({
        gateways: ['a', 'b', 'c'].map((zone) => cluster.gateway(zone)),
        users: ['ann', 'bob'],
        films: ['w', 'x', 'y', 'z'],
        devices: [device, device, device, device],
        random: new SeededRandom(25),
        attempts: 12,
      });
      devices.start();

      const unaware = await unawareApplication();
      await eventually(unaware.add, SOON_MS, 'the application has added a film');

      const random = new SeededRandom(26);
      await copyAndKill(random);
      const copying = begin('copy');
      await eventually(() => copying.said.some((line) => /^\d+ lists, /.test(line)), SOON_MS, 'the first round has ended');
      await run('shadow', '--writes', '100%', '--reads', '20%');
      await run('both', 'on');
      await eventually(async () => !(await unaware.add()), SOON_MS, 'the application has stopped writing');
      await end(copying, 'SIGTERM');
      // Writes from just before dual writes began may not have been copied yet.
      await run('copy', '--once');
      const report = path.join(cluster.dataDirectory, 'differences.jsonl');
      await eventually(async () => (await begin('check', '--report', report).ended) === 0, SOON_MS, 'all are equal');
      const planted = await plantDifferences();
      await ends(1, 'check', '--report', report);
      // Ignore the devices' lists, which can differ while they are being written.
      const found = readFileSync(report, 'utf8')
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line) as { row: string })
        .filter(({ row }) => planted.has(row));
      expect(new Map(found.map(({ row, ...difference }) => [row, difference]))).toEqual(
        new Map([...planted].map(([row, difference]) => [row, { table: 'favorites', ...difference }])),
      );
      expect(await run('check', '--repair', '--report', report)).toBe('all lists are repaired');
      // A write in flight may have reached only one store.
      await eventually(async () => (await begin('check', '--report', report).ended) === 0, SOON_MS, 'all are equal');
      // Batches and clears from just before a cutover are in the store that serves after it.
      const change = (body: object) => patientRequest(() => cluster.at('a').post('/v1/users/cy/favorites').send(body));
      const many = Array.from({ length: 250 }, (_, at) => `film-${999 - at}`);
      await change({ add: ['cleared'] });
      await change({ clear: true });
      await change({ add: ['removed', ...many] });
      await change({ remove: ['removed'] });
      await cluster.kill('zone-b');
      await run('serve', 'new');
      await cluster.start('zone-b');
      expect(await cluster.films('a', 'cy')).toEqual(many);
      await change({ clear: true });
      await change({ add: many.toReversed() });
      await run('both', 'off');
      // The retired engine is still running, and would accept these calls.
      expect(await unaware.add()).toBe(false);
      await expect(unaware.read()).rejects.toMatchObject({ code: expect.stringMatching(/STORE_NOT_SYNCED|CIRCUIT_OPEN/) });
      expect(await cluster.films('a', 'dee')).toEqual(expect.arrayContaining(unaware.acknowledged));

      await copyAndKill(random);
      await run('copy', '--once');
      await run('both', 'on');
      await run('serve', 'old');
      await run('both', 'off');
      await devices.stop();
      await devices.readAll('at the end', 'QUORUM');
      expect(await cluster.films('a', 'cy')).toEqual(many.toReversed());
      await expectNoFailures(devices.givenUp);
      expect(devices.operations.length).toBeGreaterThan(200);
      expect(checkHistory(devices.operations)).toEqual([]);
      for (const user of ['user-0', `user-${USERS / 2}`, `user-${USERS - 1}`])
        expect(await cluster.films('a', user)).toEqual(FILMS);
    },
    5 * SOON_MS,
  );

  it(
    'goes on with the new store alone if the old one fails while both get the writes',
    async () => {
      await run('both', 'on');
      await run('serve', 'new');
      await cassandra!.kill();
      await ends(1, 'both', 'on');
      await run('both', 'off');
      await eventually(
        async () => (await cluster.at('a').put('/v1/users/ann/favorites/heat')).status === 200,
        60_000,
        'a film is added',
      );
      expect(await cluster.films('a', 'ann')).toContain('heat');
    },
    2 * SOON_MS,
  );

  it(
    'refuses to start with the old store alone afterwards, and has the lists with the new one',
    async () => {
      const { dataDirectory } = cluster;
      await cluster.end({ keepData: true });
      const old = { contactPoints: cassandra!.contactPoints, jars: null };
      await expect(localCluster({ dataDirectory, nodesPerZone: 1, cassandra: old, startTimeoutMs: 20_000 })).rejects.toThrow(
        'current lists are in triptych',
      );
      cluster = await localCluster({ dataDirectory, nodesPerZone: 1 });
      expect(await cluster.films('a', 'ann')).toContain('heat');
    },
    2 * SOON_MS,
  );
});
