/**
 * Runs lists with upserts, limits and a follower on a real Cassandra, and migrates them to store nodes and back. Each test continues
 * where the previous one ended.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { Test, type TestingModule } from '@nestjs/testing';
import {
  AS_SERVICE,
  clientOf,
  defineList,
  type ListEntry,
  type ListFollower,
  ListsModule,
  TriptychModule,
} from '@triptych-queue/triptych/nest';
import { firstValueFrom, type Observable } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { createSchema } from '@app/cassandra-store/testing';
import { STORED_TABLES } from '@app/contracts';
import { type Environment, migrateConfiguration } from '@app/environment';
import { environmentOfCluster } from '../../../libs/cluster/cluster-admin/client-variables.js';
import { DATACENTER } from '../../../libs/local-cluster/src/cassandra/node-settings.js';
import { programOf } from '../../support/hosts/loopback-hosts.js';
import { blockingSession } from '../../support/blocking-session.js';
import { lacks } from '../../support/capability.js';
import { NO_CASSANDRA, runCassandra, type RunningCassandra } from '../../support/cassandra.js';
import { localCluster, type LocalCluster } from '../../support/local-cluster.js';

const POLL = { timeout: 60_000, interval: 500 };
const value = z.object({ page: z.int().default(1), isRead: z.boolean().default(false), note: z.string().optional() });
class Progress extends clientOf(defineList('progress', { kind: 'map', value, updatable: true })) {}
class Cart extends clientOf(defineList('cart', { kind: 'map', value, updatable: true, expireAfterMs: 86_400_000 })) {}
class History extends clientOf(defineList('history', { kind: 'set', keepNewest: 3 })) {}
class Offers extends clientOf(defineList('offers', { kind: 'set', expireAfterMs: 1_000 })) {}

const mirror = new Map<string, unknown[]>();
class Mirror implements ListFollower {
  async knownOwners(): Promise<string[]> {
    return [...mirror.keys()];
  }

  async reconcile(owner: string, items: readonly ListEntry<unknown>[]): Promise<void> {
    mirror.set(
      owner,
      items.map((one) => one.value),
    );
  }
}

const patiently = <T>(call: () => Observable<T>): Promise<T> => vi.waitFor(() => firstValueFrom(call()), POLL);

describe.skipIf(lacks('cassandra', NO_CASSANDRA))('declared lists on Apache Cassandra', () => {
  let cassandra: RunningCassandra | undefined;
  let cluster: LocalCluster;
  let variables: Environment;
  let app: TestingModule;
  let closeApplication = async (): Promise<void> => {};
  const phases: string[] = [];
  const user = 'ann';

  const triptych = (command: string): Promise<string> =>
    promisify(execFile)(process.execPath, [programOf('cli'), ...command.split(' ')], {
      env: variables,
      cwd: cluster.dataDirectory,
    }).then(
      ({ stdout }) => stdout,
      (error: Error & { stdout: string }) => Promise.reject(new Error(error.message + error.stdout)),
    );

  async function startApplication({ migrates }: { migrates: boolean }): Promise<void> {
    await closeApplication();
    const { seeds, clusterId, zone, cassandra: keyspace, migration } = migrateConfiguration(variables);
    const imports = [
      TriptychModule.forRoot({
        seeds,
        clusterId,
        zone,
        cassandra: keyspace,
        migration: migrates ? migration : null,
        connectTimeoutMs: POLL.timeout,
      }),
      ListsModule.forFeature(...[Progress, Cart, History, Offers].map((service) => ({ service, routes: false }))),
      ListsModule.follow(Progress, { name: 'mirror', follower: Mirror }),
    ];
    app = await (await Test.createTestingModule({ imports }).compile()).init();
    let closed: Promise<void> | undefined;
    closeApplication = () => (closed ??= app.close());
  }

  const read = async (list: typeof Progress | typeof Cart | typeof History) =>
    (await patiently(() => app.get<Progress>(list).page({ user, limit: 50, level: 'QUORUM' }, AS_SERVICE))).items;
  const readAll = () => Promise.all([Progress, Cart, History].map(read));
  const expectedValues = (): object[] => phases.map(() => ({ page: 7, isRead: true, note: phases.at(-1) }));

  /** Creates an item from two sides at once, updates all items, and leaves the history with items to evict. */
  async function write(phase: string): Promise<void> {
    phases.push(phase);
    for (const service of [Progress, Cart]) {
      const list = app.get<Progress>(service);
      const upsert = (item: string, fields: object) =>
        patiently(() => list.update({ user, item, fields, upsert: true }, AS_SERVICE));
      await Promise.all([upsert(phase, { page: 7 }), upsert(phase, { isRead: true }), upsert('removed', { page: 2 })]);
      await patiently(() => list.remove({ user, item: 'removed' }, AS_SERVICE));
      for (const item of phases) await patiently(() => list.update({ user, item, fields: { note: phase } }, AS_SERVICE));
      expect((await read(service)).map((one) => one.value)).toEqual(expectedValues());
    }
    for (const item of 'abcade') await patiently(() => app.get(History).add({ user: phase, item }, AS_SERVICE));
    for (const item of [phase, 'refreshed']) await patiently(() => app.get(History).add({ user, item }, AS_SERVICE));
  }

  async function expectMigration(side: 'new' | 'old'): Promise<void> {
    await triptych('migrate copy --once');
    await write(`after-copy-to-${side}`);
    await triptych('migrate both on');
    await write(`dual-before-${side}`);
    await triptych('migrate copy --once');
    // A sweep or a renewed declaration may have reached only one store.
    await vi.waitFor(() => triptych('migrate check'), POLL);
    const before = await readAll();
    await triptych(`migrate serve ${side}`);
    const withoutPositions = (lists: typeof before) => lists.map((items) => items.map((one) => ({ ...one, position: null })));
    expect(withoutPositions(await readAll())).toEqual(withoutPositions(before));
    for (const owner of phases) {
      await patiently(() => app.get(History).remove({ user: owner, item: 'e' }, AS_SERVICE));
      const { items } = await patiently(() => app.get(History).page({ user: owner, limit: 9, level: 'QUORUM' }, AS_SERVICE));
      expect(items, owner).toMatchObject([{ item: 'a' }, { item: 'd' }]);
    }
    await write(`dual-on-${side}`);
    await vi.waitFor(() => triptych('migrate check'), POLL);
    await triptych('migrate both off');
    await write(`only-${side}`);
  }

  const expectMirrored = (): Promise<void> => vi.waitFor(() => expect(mirror.get(user)).toEqual(expectedValues()), POLL);

  /** Returns the follower's lag in seconds, or null if `status` shows none. */
  async function lagInStatus(): Promise<number | null> {
    const output = await triptych(`status --data ${cluster.dataDirectory}`).catch(({ message }: Error) => message);
    expect(output).toContain('zone-a');
    const seconds = /follower mirror of list progress: ([\d.]+) s behind/.exec(output)?.[1];
    return seconds === undefined ? null : Number(seconds);
  }

  beforeAll(async () => {
    cassandra = await runCassandra();
    const { contactPoints } = cassandra;
    const session = blockingSession({ contactPoints, datacenter: DATACENTER, rack: 'zone-a' });
    const place = { keyspace: 'triptych', datacenter: DATACENTER, replicationFactor: 1 };
    await createSchema({ execute: async (...call) => session.execute(...call) }, place, STORED_TABLES);
    await session.close();
    const environment = { ...process.env, TRIPTYCH_CASSANDRA_DATACENTER: DATACENTER };
    cluster = await localCluster({ nodesPerZone: 1, migration: { from: 'cassandra', contactPoints }, environment });
    variables = environmentOfCluster(cluster.dataDirectory, environment);
    await startApplication({ migrates: false });
  });

  afterAll(async () => {
    await closeApplication();
    await cluster?.end();
    await cassandra?.end();
  });

  it('a follower gets upserts and erasures', async () => {
    await patiently(() => app.get(Offers).add({ user: 'never-returns', item: 'tea' }, AS_SERVICE));
    await patiently(() => app.get(Progress).update({ user: 'bob', item: 'emma', fields: { page: 2 }, upsert: true }, AS_SERVICE));
    await write('first');
    await expectMirrored();
    await expect.poll(() => mirror.get('bob'), POLL).toHaveLength(1);
    await triptych('users erase bob --yes');
    await expect.poll(() => mirror.get('bob'), POLL).toEqual([]);
  });

  it('an export respects the limits, and is audited', async () => {
    const lines = (await triptych('export --list history --user first')).trim().split('\n');
    expect(lines.map((line) => JSON.parse(line).item)).toEqual(['a', 'd', 'e']);
    expect(await triptych('export --list offers')).toBe('');
    expect(await triptych('audit')).toMatch(/erase users.*\n.*export history.*\n.*export offers/);
  });

  it('the gateways remove expired items', async () => {
    // Unlike an export, this command applies no limits.
    await expect.poll(() => triptych('lists owners offers'), { timeout: 300_000, interval: 15_000 }).toBe('');
  });

  it('a migration to store nodes keeps fields, dates and evictions', async () => {
    await startApplication({ migrates: true });
    await expectMigration('new');
  });

  it('the follower continues on the store nodes, and leaves no lag on Cassandra', async () => {
    await expectMirrored();
    await expect.poll(lagInStatus, POLL).toSatisfy((seconds) => seconds !== null && seconds < 2);
  });

  it('a migration back keeps them too', () => expectMigration('old'));

  it('the follower continues on Cassandra', () => expectMirrored());

  it('its lag on Cassandra keeps growing after it has stopped, until it is retired', async () => {
    await expect.poll(lagInStatus, POLL).toSatisfy((seconds) => seconds !== null && seconds < 20);
    await closeApplication();
    await expect.poll(lagInStatus, POLL).toBeGreaterThan(25);
    await triptych('lists unfollow progress mirror --yes');
    await expect.poll(lagInStatus, POLL).toBeNull();
  });
});
