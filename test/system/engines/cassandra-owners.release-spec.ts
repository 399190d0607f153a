/** The owners of an item on three Cassandra nodes without hints, one of which has missed writes. */
import { lastValueFrom } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { connectCassandraStore } from '@app/cassandra-store';
import { indexStatement } from '@app/cassandra-store/testing';
import { type CallContext, DECLARED_LIST_TABLES, serviceContext, STORED_TABLES } from '@app/contracts';
import { defineList, storedList } from '@app/services';
import { whenReady } from '@app/store-client';
import { systemClock } from '@app/time';
import { openCqlSession } from '../../../libs/engines/cassandra-driver/driver.js';
import { DATACENTER } from '../../../libs/local-cluster/src/cassandra/node-settings.js';
import { lacks } from '../../support/capability.js';
import { NO_CASSANDRA, runCassandra } from '../../support/cassandra.js';
import { patientCall } from '../../support/patient-requests.js';

const TABLE = DECLARED_LIST_TABLES.set;
const context = (): CallContext => serviceContext('test', systemClock.monotonicMs() + 20_000);
const users = (name: string): string[] => Array.from({ length: 60 }, (_, at) => `${name}-${100 + at}`);

it.skipIf(lacks('cassandra', NO_CASSANDRA))(
  'a quorum with a stale replica finds exactly the owners',
  { timeout: 600_000 },
  async () => {
    const nodes = await runCassandra({ nodeCount: 3, settings: { hinted_handoff_enabled: false } });
    onTestFinished(() => nodes.end());
    const place = { contactPoints: nodes.contactPoints, datacenter: DATACENTER, rack: 'zone-c' };
    const session = await openCqlSession(place);
    const tables = STORED_TABLES.filter(({ name }) => name === TABLE);
    const connection = connectCassandraStore({
      ...place,
      open: async () => session,
      tables,
      keyspace: 'shop',
      replicationFactor: 3,
      createsSchema: true,
    });
    onTestFinished(() => connection.close());
    await whenReady(connection, 180_000);
    const statement = { query: indexStatement('shop', TABLE), parameters: [] };
    await session.execute(statement, { consistency: 'LOCAL_ONE', timeoutMs: 60_000, changesSchema: true });
    const wishes = storedList(defineList('wishes', { kind: 'set', indexed: true }), connection.store, systemClock);
    const write = (method: 'add' | 'remove', names: string[], level: 'ALL' | 'QUORUM') =>
      Promise.all(
        names.map((user) => patientCall(() => lastValueFrom<unknown>(wishes[method]({ user, item: 'emma', level }, context())))),
      );
    const owners = async (after?: string): Promise<string[]> => {
      const page = await lastValueFrom(wishes.owners({ item: 'emma', limit: 25, after }, context()));
      return [...page.owners, ...(page.next === null ? [] : await owners(page.next))].sort();
    };

    await write('add', [...users('early'), ...users('leaving')], 'ALL');
    await nodes.stop(2);
    await write('add', users('late'), 'QUORUM');
    await write('remove', users('leaving'), 'QUORUM');
    await nodes.start(2);
    await nodes.stop(0);
    expect(await patientCall(owners)).toEqual([...users('early'), ...users('late')]);

    await nodes.stop(1);
    await expect(owners()).rejects.toMatchObject({ code: expect.stringMatching(/^STORE_(QUORUM_UNAVAILABLE|READ_TIMEOUT)$/) });
  },
);
