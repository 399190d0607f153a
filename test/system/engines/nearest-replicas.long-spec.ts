import { DATACENTER } from '../../../libs/local-cluster/src/cassandra/node-settings.js';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { openCqlSession } from '../../../libs/engines/cassandra-driver/driver.js';
import { lacks } from '../../support/capability.js';
import { NO_CASSANDRA, runCassandra } from '../../support/cassandra.js';
import { eventually } from '../../support/local-cluster.js';

const isMissing = lacks('cassandra', NO_CASSANDRA);

describe.skipIf(isMissing)('a session with Cassandra', () => {
  let cassandra: Awaited<ReturnType<typeof runCassandra>>;
  beforeAll(async () => {
    cassandra = await runCassandra({ nodeCount: 2, startCount: 1 });
  }, 300_000);
  afterAll(() => cassandra?.end());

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
});
