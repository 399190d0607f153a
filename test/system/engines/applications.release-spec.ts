/** Runs the matrix of test/system/lists, and then the book shop, on three real Cassandra nodes. */
import { defer, of } from 'rxjs';
import { afterAll, beforeAll, describe } from 'vitest';
import { CqlPartitions, createSchema } from '@app/cassandra-store/testing';
import { STORED_TABLES } from '@app/contracts';
import { DATACENTER } from '../../../libs/local-cluster/src/cassandra/node-settings.js';
import { engine } from '../lists/list-hosts.js';
import { useCassandra } from '../lists/on-cassandra.js';
import { blockingSession } from '../../support/blocking-session.js';
import { lacks } from '../../support/capability.js';
import { NO_CASSANDRA, runCassandra, type RunningCassandra } from '../../support/cassandra.js';
import { testBookShop } from './book-shop.js';

describe.skipIf(lacks('cassandra', NO_CASSANDRA))('on Apache Cassandra', { timeout: 300_000 }, () => {
  let cassandra: RunningCassandra | undefined;
  beforeAll(async () => void (cassandra = await runCassandra({ nodeCount: 3 })));
  afterAll(() => cassandra?.end());

  describe('the matrix of lists', async () => {
    beforeAll(async () => {
      const session = blockingSession({ contactPoints: cassandra!.contactPoints, datacenter: DATACENTER, rack: 'zone-a' });
      const place = { keyspace: 'matrix', datacenter: DATACENTER, replicationFactor: 3 };
      await createSchema({ execute: async (...call) => session.execute(...call) }, place, STORED_TABLES);
      // The hosts' deadlines are in virtual time, which stands still during a call.
      const timeoutMs = 20_000;
      const partitions = new CqlPartitions(
        {
          execute: (statement, options) => defer(() => of(session.execute(statement, { ...options, timeoutMs }))),
          batch: (statements, options) => defer(() => of(session.batch(statements, { ...options, timeoutMs }))),
        },
        place.keyspace,
      );
      engine.attach = (...host) => useCassandra(partitions, ...host);
      return () => {
        delete engine.attach;
        return session.close();
      };
    });
    await import('../lists/list-contract.spec.js');
    await import('../lists/list-hosts.spec.js');
    await import('../lists/conventions.spec.js');
    await import('../lists/interceptors.spec.js');
    await import('../lists/nesting.spec.js');
    await import('../lists/limited-lists.spec.js');
  });

  describe('the book shop', () => {
    testBookShop(() => cassandra!);
  });
});
