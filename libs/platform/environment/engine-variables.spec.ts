import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { type Environment, gatewayConfiguration, startConfiguration } from './index.js';

const directory = mkdtempSync(path.join(tmpdir(), 'triptych-config-'));
afterAll(() => rmSync(directory, { recursive: true }));
const fileWith = (name: string, text: string): string => {
  writeFileSync(path.join(directory, name), text);
  return path.join(directory, name);
};

const GATEWAY = {
  TRIPTYCH_NODE_ID: 'gateway-a',
  TRIPTYCH_REGION: 'eu',
  TRIPTYCH_CLUSTER_ID: 'c',
  TRIPTYCH_ZONE: 'zone-a',
  TRIPTYCH_PORT_ADMIN: '3011',
  TRIPTYCH_PORT_HTTP: '3001',
  TRIPTYCH_SECRET_FILE: '/s',
  TRIPTYCH_ADMIN_TOKEN_FILE: '/t',
  TRIPTYCH_SEEDS: '10.0.0.1:9042',
};

const cassandraConfiguration = (environment: Environment) =>
  gatewayConfiguration({ ...GATEWAY, TRIPTYCH_ENGINE: 'cassandra', ...environment }).cassandra!;

describe('the settings of Cassandra', () => {
  it('fit a Cassandra with its defaults', () => {
    expect(cassandraConfiguration({})).toEqual({ datacenter: 'datacenter1', keyspace: 'triptych', createsSchema: false });
  });

  it('name a user, whose password is in a file, and TLS', () => {
    const environment = {
      TRIPTYCH_CASSANDRA_USER: 'triptych',
      TRIPTYCH_CASSANDRA_PASSWORD_FILE: fileWith('password', 'pass word \n'),
      TRIPTYCH_CASSANDRA_TLS: 'on',
      TRIPTYCH_CASSANDRA_CA: fileWith('ca.crt', 'PEM'),
      TRIPTYCH_CASSANDRA_SCHEMA: 'create',
    };
    expect(cassandraConfiguration(environment)).toMatchObject({
      createsSchema: true,
      credentials: { user: 'triptych', password: 'pass word ' },
      tls: { ca: 'PEM' },
    });
  });

  it('name the expected server and a client certificate', () => {
    const environment = {
      TRIPTYCH_CASSANDRA_TLS: 'on',
      TRIPTYCH_CASSANDRA_SERVER_NAME: 'nodes.test',
      TRIPTYCH_CASSANDRA_CERT: fileWith('client.crt', 'CERT'),
      TRIPTYCH_CASSANDRA_KEY: fileWith('client.key', 'KEY'),
    };
    expect(cassandraConfiguration(environment).tls).toEqual({ serverName: 'nodes.test', client: { cert: 'CERT', key: 'KEY' } });
  });

  it.each([
    [{ TRIPTYCH_CASSANDRA_SERVER_NAME: 'nodes.test' }, 'expected on, because TRIPTYCH_CASSANDRA_SERVER_NAME is set'],
    [{ TRIPTYCH_CASSANDRA_TLS: 'on', TRIPTYCH_CASSANDRA_SERVER_NAME: '10.0.0.1' }, 'expected a DNS name'],
    [{ TRIPTYCH_CASSANDRA_TLS: 'on', TRIPTYCH_CASSANDRA_CERT: '/none' }, 'TRIPTYCH_CASSANDRA_KEY is not set'],
    [
      { TRIPTYCH_CASSANDRA_USER: 'ann' },
      'TRIPTYCH_CASSANDRA_PASSWORD_FILE is not set: expected the password file for TRIPTYCH_CASSANDRA_USER',
    ],
    [{ TRIPTYCH_CASSANDRA_CA: '/none' }, 'TRIPTYCH_CASSANDRA_TLS is not set: expected on, because TRIPTYCH_CASSANDRA_CA is set'],
    [
      { TRIPTYCH_CASSANDRA_TLS: 'on', TRIPTYCH_CASSANDRA_CA: '/none' },
      'TRIPTYCH_CASSANDRA_CA is "/none": expected a readable file',
    ],
    [
      { TRIPTYCH_CASSANDRA_KEYSPACE: 'my-lists' },
      'TRIPTYCH_CASSANDRA_KEYSPACE is "my-lists": expected 1 to 48 characters of a-z 0-9 _, starting with a letter',
    ],
  ])('refuse %j', (environment, message) => {
    expect(() => cassandraConfiguration(environment)).toThrow(message);
  });

  it('free a gateway from naming store nodes', () => {
    expect(gatewayConfiguration({ ...GATEWAY, TRIPTYCH_ENGINE: 'cassandra' })).toMatchObject({
      seeds: [{ host: '10.0.0.1', port: 9042 }],
      cassandra: { keyspace: 'triptych' },
    });
    expect(() => gatewayConfiguration(GATEWAY)).toThrow('TRIPTYCH_MEMBERS is not set');
  });
});

describe('npm start', () => {
  it('takes contact points with and without ports, and only for Cassandra', () => {
    const flags = { 'contact-points': '10.0.0.1,db.example:19042,[::1]:9043' };
    expect(startConfiguration({ ...flags, engine: 'cassandra' }, {})).toMatchObject({
      engine: 'cassandra',
      contactPoints: [
        { host: '10.0.0.1', port: 9042 },
        { host: 'db.example', port: 19_042 },
        { host: '::1', port: 9043 },
      ],
    });
    expect(() => startConfiguration(flags, {})).toThrow(
      '--contact-points is "10.0.0.1,db.example:19042,[::1]:9043": expected --engine cassandra as well',
    );
  });
});
