import { describe, expect, it } from 'vitest';
import { planCluster } from '../plan/cluster-plan.js';
import { cassandraEnvironmentFor, withCassandra } from './local-cassandra.js';

const base = planCluster({ zones: 3, nodesPerZone: 1 }, 3000, '/data');
const own = { contactPoints: null, jars: '/jars' };
const theirs = {
  contactPoints: [
    { host: '10.0.0.1', port: 9042 },
    { host: 'fd00::1', port: 9042 },
  ],
  jars: null,
};

describe('a cluster over Cassandra', () => {
  it('runs a node in each zone, at one port of different addresses', () => {
    const { processes } = withCassandra(base, own);
    expect(
      processes.filter(({ role }) => role === 'cassandra').map(({ name, zone, host, port }) => [name, zone, host, port]),
    ).toEqual([
      ['cassandra-a', 'zone-a', '127.0.0.1', 3004],
      ['cassandra-b', 'zone-b', '127.0.0.2', 3004],
      ['cassandra-c', 'zone-c', '127.0.0.3', 3004],
    ]);
    expect(processes.filter(({ role }) => role === 'store')).toEqual([]);
  });

  it('runs none where there is one already', () => {
    expect(withCassandra(base, theirs).processes.map(({ role }) => role)).toEqual([
      'round-robin',
      'gateway',
      'gateway',
      'gateway',
    ]);
  });

  it('tells a node its rack, its place and its program', () => {
    const plan = withCassandra(base, own);
    const { TRIPTYCH_CASSANDRA_NODE: text } = cassandraEnvironmentFor(
      plan.processes.find(({ name }) => name === 'cassandra-b')!,
      plan,
      {},
      own,
    );
    expect(JSON.parse(text!)).toEqual({
      jars: '/jars',
      node: {
        index: 1,
        nodeCount: 3,
        rack: 'zone-b',
        directory: '/data/cassandra-b/data',
        cqlPort: 3004,
        storagePort: 3005,
        heapMb: 512,
        isLean: false,
      },
    });
  });

  it('keeps three copies of a list, or as many as it has nodes', () => {
    const copiesIn = (zones: number) => {
      const plan = withCassandra(planCluster({ zones, nodesPerZone: 1 }, 3000, '/data'), own);
      return cassandraEnvironmentFor(
        plan.processes.find(({ role }) => role === 'gateway')!,
        plan,
        {},
        own,
      ).TRIPTYCH_REPLICATION_FACTOR;
    };
    expect([1, 2, 3, 4].map(copiesIn)).toEqual(['1', '2', '3', '3']);
  });

  it('lets only the first gateway create tables', () => {
    const gateways = (options: typeof own | typeof theirs, given = {}) => {
      const plan = withCassandra(base, options);
      return plan.processes
        .filter(({ role }) => role === 'gateway')
        .map((gateway) => cassandraEnvironmentFor(gateway, plan, given, options));
    };
    expect(gateways(own).map(({ TRIPTYCH_CASSANDRA_SCHEMA: schema }) => schema)).toEqual(['create', 'check', 'check']);
    // With an existing Cassandra cluster, the first gateway keeps the user's own setting.
    expect(gateways(theirs).map(({ TRIPTYCH_CASSANDRA_SCHEMA: schema }) => schema)).toEqual([undefined, 'check', 'check']);
    expect(gateways(theirs, { TRIPTYCH_REPLICATION_FACTOR: '5' })[0]).toMatchObject({
      TRIPTYCH_ENGINE: 'cassandra',
      TRIPTYCH_SEEDS: '10.0.0.1:9042,[fd00::1]:9042',
      TRIPTYCH_REPLICATION_FACTOR: '5',
    });
  });
});

it('gateways expect three copies, unless the environment says otherwise for an existing Cassandra cluster', () => {
  const copiesIn = (contactPoints: { host: string; port: number }[] | null, environment = {}) => {
    const options = { contactPoints, jars: '/jars' };
    const planned = withCassandra(planCluster({ zones: 3, nodesPerZone: 1 }, 3000, '/data'), options);
    return cassandraEnvironmentFor(planned.processes[1]!, planned, environment, options).TRIPTYCH_REPLICATION_FACTOR;
  };
  const existing = [{ host: '127.0.0.1', port: 9042 }];
  expect([copiesIn(null), copiesIn(existing), copiesIn(existing, { TRIPTYCH_REPLICATION_FACTOR: '1' })]).toEqual(['3', '3', '1']);
});
