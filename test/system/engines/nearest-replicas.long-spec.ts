import { DATACENTER } from '../../../libs/local-cluster/src/cassandra/node-settings.js';
import { CqlPartitions, createSchema } from '@app/cassandra-store/testing';
import { STORED_TABLES } from '@app/contracts';
import { objectIn } from '@app/list-store/testing';
import { firstValueFrom } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { openCqlSession } from '../../../libs/engines/cassandra-driver/driver.js';
import type { Change } from '../../../libs/engines/cassandra-store/partitions.js';
import { nodeClocks } from '../../../libs/engines/cassandra-store/node-clocks.js';
import { lacks } from '../../support/capability.js';
import { NO_CASSANDRA, runCassandra } from '../../support/cassandra.js';
import { eventually } from '../../support/local-cluster.js';
import { NO_FAKETIME, SteppedClock } from '../../support/stepped-clock.js';

const isMissing = lacks('cassandra', NO_CASSANDRA);
const DAY_MS = 86_400_000;

describe.skipIf(isMissing)('a session with Cassandra', () => {
  let cassandra: Awaited<ReturnType<typeof runCassandra>>;
  let clock: SteppedClock;
  beforeAll(async () => {
    clock = new SteppedClock();
    cassandra = await runCassandra({ nodeCount: 2, startCount: 1, environment: clock.environment });
  }, 300_000);
  afterAll(async () => {
    await cassandra?.end();
    clock.remove();
  });

  async function sessionWithBoth() {
    if (cassandra.pids().length === 1) await cassandra.start(1);
    const session = await openCqlSession({ contactPoints: cassandra.contactPoints, datacenter: DATACENTER, rack: 'zone-a' });
    onTestFinished(() => session.close());
    return session;
  }

  it('goes to the node of its own zone, also when that joined later', async () => {
    const session = await openCqlSession({ contactPoints: cassandra.contactPoints, datacenter: DATACENTER, rack: 'zone-b' });
    const ask = (query: string, parameters: unknown[] = []) =>
      session.execute(
        { query, parameters },
        { consistency: 'LOCAL_ONE', timeoutMs: 30_000, changesSchema: query.startsWith('CREATE') },
      );
    await ask(`CREATE KEYSPACE films WITH replication = {'class': 'NetworkTopologyStrategy', '${DATACENTER}': 2}`);
    await ask('CREATE TABLE films.titles (film text PRIMARY KEY)');
    const zones = async () =>
      Promise.all(
        Array.from(
          { length: 20 },
          async (_, at) => (await ask('SELECT film FROM films.titles WHERE film = ?', [`film-${at}`])).coordinator?.rack,
        ),
      );
    expect(new Set(await zones())).toEqual(new Set(['zone-a']));
    await cassandra.start(1);
    // It fails reads until it has the table.
    await eventually(
      () =>
        zones().then(
          (all) => all.every((zone) => zone === 'zone-b'),
          () => false,
        ),
      60_000,
      'all reads go to the new node',
    );
    await session.close();
  }, 300_000);

  it('reads the same item from each replica after a read repair, which copies only the selected columns', async () => {
    const session = await sessionWithBoth();
    const options = { consistency: 'ALL', timeoutMs: 30_000 } as const;
    const ask = (query: string, changesSchema = false) =>
      session.execute({ query, parameters: [] }, { ...options, changesSchema });
    const setReplicas = (count: number) =>
      ask(`ALTER KEYSPACE torn WITH replication = {'class': 'NetworkTopologyStrategy', '${DATACENTER}': ${count}}`, true);
    const table = { ...STORED_TABLES[0]!, name: 'carts', updatable: true, counted: false };
    await createSchema(session, { keyspace: 'torn', datacenter: DATACENTER, replicationFactor: 2 }, [table]);
    const cellsAt = (node: string): CqlPartitions =>
      new CqlPartitions(
        {
          execute: (statement, more) => session.execute(statement, more.consistency === 'LOCAL_ONE' ? { ...more, node } : more),
          batch: (...args) => session.batch(...args),
        },
        'torn',
        [],
        new Set([table.name]),
      );
    const replicas = session.nodes().map(({ address }) => cellsAt(address));
    const partitions = replicas[0]!;
    const keyOf = (row: string) => ({ table: table.name, row });
    const itemAt = (item: string, writtenAtMs: number) => ({ item, position: item, value: Buffer.from('\x01{}'), writtenAtMs });
    const write = (row: string, atMs: number, ...changes: Change[]) => {
      const stamp = atMs * 1_000;
      return firstValueFrom(partitions.write(keyOf(row), { stamp, head: { stamp, itemCount: atMs }, changes }, options));
    };
    const readEach = (row: string) =>
      Promise.all(
        replicas.map(async (replica) => {
          const { head, items } = await firstValueFrom(replica.readRow(keyOf(row), 10, { ...options, consistency: 'LOCAL_ONE' }));
          return { head, items: items.map((item) => `${item.item} ${item.writtenAtMs} ${JSON.stringify(objectIn(item))}`) };
        }),
      );

    const rows = ['sorted', 'scanned', 'sorted-by-0.4.0'];
    for (const row of rows) await write(row, 1_000, { kind: 'put', item: itemAt('again', 1_000) });
    // One replica misses the following writes.
    await setReplicas(1);
    for (const row of rows)
      await write(row, 2_000, ...['again', 'new'].map((item): Change => ({ kind: 'put', item: itemAt(item, 1_900) })));
    const fields = [{ name: 'count', json: '2' }];
    await write('sorted', 3_000, {
      kind: 'merge',
      role: 'create',
      item: itemAt('upserted', 2_900),
      fields,
      generation: 3_000_000,
    });
    await setReplicas(2);

    await firstValueFrom(partitions.readPlaces(keyOf('sorted'), options));
    await ask("SELECT item, position, WRITETIME(value), stamp, item_count FROM torn.carts WHERE list = 'sorted-by-0.4.0'");
    await firstValueFrom(
      partitions.readTable({ table: table.name, after: -(2n ** 63n), to: 2n ** 63n - 1n, limit: 10 }, options),
    );

    const sorted = ['again 1900 {}', 'new 1900 {}', 'upserted 2900 {"count":2}'];
    expect
      .soft((await readEach('scanned')).map(({ head }) => head))
      .toEqual(Array(2).fill({ stamp: 2_000_000, itemCount: 2_000 }));
    expect
      .soft(await readEach('sorted').catch(String))
      .toEqual(Array(2).fill({ head: { stamp: 3_000_000, itemCount: 3_000 }, items: sorted }));
    // The replica that lacks the dates falls back on the time of the write.
    expect(
      (await readEach('sorted-by-0.4.0')).map(({ items }) => items).sort((a, b) => a.join().localeCompare(b.join())),
    ).toEqual([
      ['again 1900 {}', 'new 1900 {}'],
      ['again 2000 {}', 'new 2000 {}'],
    ]);
  }, 300_000);

  it.skipIf(lacks('faketime', NO_FAKETIME))(
    'reads the right time once a clock that was ahead has been corrected',
    async () => {
      const session = await sessionWithBoth();
      const daysAhead = (): Promise<number[]> =>
        Promise.all(
          nodeClocks(session, 10_000).map(async ({ wallMs$ }) =>
            Math.abs(Math.round(((await firstValueFrom(wallMs$)) - Date.now()) / DAY_MS)),
          ),
        );
      clock.setAhead(2 * DAY_MS);
      await expect.poll(daysAhead, { timeout: 30_000 }).toEqual([2, 2]);
      clock.setAhead(0);
      await expect.poll(daysAhead, { timeout: 30_000 }).toEqual([0, 0]);
    },
    300_000,
  );
});
