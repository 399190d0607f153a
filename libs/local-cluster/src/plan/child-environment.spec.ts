/** Checks that the children's configuration schemas read what the supervisor sets. */
import path from 'node:path';
import { gatewayConfiguration, roundRobinConfiguration, storeConfiguration } from '@app/environment';
import { expect, it } from 'vitest';
import { environmentOf } from './child-environment.js';
import { planCluster, ringMembersOf } from './cluster-plan.js';

const DATA = path.resolve('data');
const plan = planCluster({ zones: 3, nodesPerZone: 1 }, 3000, DATA);
const identity = { clusterId: 'c-1', secretFile: path.join(DATA, 'secret'), adminTokenFile: path.join(DATA, 'token') };
const told = (name: string, inherited: NodeJS.ProcessEnv = {}) => {
  const child = plan.processes.find((candidate) => candidate.name === name);
  if (child === undefined) throw new Error(`no ${name}`);
  return environmentOf(child, plan, identity, inherited);
};
const zoned = {
  region: 'local',
  host: '127.0.0.1',
  clusterId: 'c-1',
  logLevel: 'info',
  warmsUp: true,
  secretFile: identity.secretFile,
  adminTokenFile: identity.adminTokenFile,
  members: ringMembersOf(plan),
  seeds: [4, 5, 6].map((offset) => ({ host: '127.0.0.1', port: 3000 + offset })),
  replicationFactor: 3,
};

const agentOf = (name: string) => ({
  directory: path.join(DATA, name, 'cluster'),
  seeds: [7, 8, 9].map((offset) => ({ host: '127.0.0.1', port: 3000 + offset })),
  managesCertificates: false,
});

it('a store node gets its location, ports, peers and data directory', () => {
  expect(storeConfiguration(told('b1'))).toEqual({
    ...zoned,
    nodeId: 'b1',
    agent: agentOf('b1'),
    zone: 'zone-b',
    wirePort: 3005,
    adminPort: 3008,
    metrics: { host: '127.0.0.1', port: 3019 },
    dataDirectory: path.join(DATA, 'b1', 'data'),
    faults: false,
    survive: 'nothing',
    durability: 'commit',
    periodicSyncMs: 10_000,
  });
});

it('a gateway gets its location, ports and the store nodes', () => {
  expect(gatewayConfiguration(told('gateway-c'))).toEqual({
    ...zoned,
    nodeId: 'gateway-c',
    serviceFaults: false,
    agent: agentOf('gateway-c'),
    hostedServices: {},
    drainNoticeMs: 0,
    keepAliveMs: 72_000,
    corsOrigins: [],
    auth: null,
    isOpenByChoice: false,
    cassandra: null,
    limits: { perUser: 50, trustedProxies: 1 },
    migration: null,
    zone: 'zone-c',
    httpPort: 3003,
    adminPort: 3012,
    metrics: { host: '127.0.0.1', port: 3017 },
    faults: false,
  });
});

it('the round robin gets the gateways, and no secret', () => {
  const environment = told('round-robin');
  expect(roundRobinConfiguration(environment)).toMatchObject({
    nodeId: 'round-robin',
    httpPort: 3000,
    gateways: [1, 2, 3].map((offset) => ({ host: '127.0.0.1', port: 3000 + offset })),
  });
  expect(Object.keys(environment).filter((name) => /SECRET|TOKEN/.test(name))).toEqual([]);
});

it('children inherit the environment, except for the settings of the supervisor itself', () => {
  const environment = told('a1', {
    PATH: '/bin',
    TRIPTYCH_LOG_LEVEL: 'debug',
    TRIPTYCH_FAULTS: 'on',
    TRIPTYCH_ZONES: '3',
    TRIPTYCH_NODES_PER_ZONE: '1',
    TRIPTYCH_PORT: '3000',
    TRIPTYCH_DATA: 'data',
    TRIPTYCH_FRESH: 'on',
    TRIPTYCH_NODE_ID: 'not this one',
  });
  expect(environment).toMatchObject({ PATH: '/bin', TRIPTYCH_LOG_LEVEL: 'debug', TRIPTYCH_FAULTS: 'on', TRIPTYCH_NODE_ID: 'a1' });
  expect(Object.keys(environment).filter((name) => /_(ZONES|NODES_PER_ZONE|PORT|DATA|FRESH)$/.test(name))).toEqual([]);
});
