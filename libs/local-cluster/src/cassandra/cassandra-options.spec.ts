import { expect, it } from 'vitest';
import { cassandraConnectionOf } from './cassandra-options.js';
import { planCluster } from '@app/cluster-admin';
import { withCassandra } from './local-cassandra.js';

it('the supervisor expects as many copies of a list as the gateways do', () => {
  const copiesIn = (contactPoints: { host: string; port: number }[] | null, environment = {}) => {
    const options = { contactPoints, jars: '/jars' };
    return cassandraConnectionOf(
      withCassandra(planCluster({ zones: 3, nodesPerZone: 1 }, 3000, '/data'), options),
      options,
      environment,
    ).replicationFactor;
  };
  const theirs = [{ host: '10.0.0.1', port: 9042 }];
  expect([copiesIn(null), copiesIn(theirs), copiesIn(theirs, { TRIPTYCH_REPLICATION_FACTOR: '1' })]).toEqual([3, 3, 1]);
});
