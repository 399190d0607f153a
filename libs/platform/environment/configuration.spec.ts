import path from 'node:path';
import { describe, expect, it } from 'vitest';
import {
  ConfigurationError,
  gatewayConfiguration,
  roundRobinConfiguration,
  startConfiguration,
  storeConfiguration,
} from './index.js';

const MEMBER = { node: 'a1', zone: 'zone-a', region: 'local', host: '127.0.0.1', port: 3004, weight: 1 };
const COMMON = { TRIPTYCH_NODE_ID: 'a1', TRIPTYCH_REGION: 'local', TRIPTYCH_HOST: '127.0.0.1', TRIPTYCH_CLUSTER_ID: 'c-1' };
const ZONED = {
  ...COMMON,
  TRIPTYCH_ZONE: 'zone-a',
  TRIPTYCH_PORT_ADMIN: '3010',
  TRIPTYCH_SECRET_FILE: 'data/secret',
  TRIPTYCH_ADMIN_TOKEN_FILE: 'data/admin-token',
  TRIPTYCH_MEMBERS: JSON.stringify([MEMBER]),
  TRIPTYCH_SEEDS: '127.0.0.1:3004, b1.example:3005, [fd00::1]:3006',
};
const STORE = { ...ZONED, TRIPTYCH_PORT_WIRE: '3004', TRIPTYCH_DATA_DIR: 'data/a1' };

const LOCAL = 'http://localhost:*,https://localhost:*,http://127.0.0.1:*,https://127.0.0.1:*';

/** Returns the error message. */
function complaint(read: () => unknown): string {
  try {
    read();
  } catch (error) {
    if (error instanceof ConfigurationError) return error.message;
    throw error;
  }
  return 'accepted';
}

describe('the configuration of a cluster', () => {
  it('has defaults for everything: three zones of two nodes on port 3000, data in .triptych', () => {
    expect(startConfiguration({}, {})).toEqual({
      zones: 3,
      nodesPerZone: 2,
      port: 3000,
      dataDirectory: path.resolve('.triptych'),
      fresh: false,
      withoutSamples: false,
      regionDelayMs: 100,
      faults: false,
      console: true,
      hasCache: false,
      engine: 'triptych',
      cors: LOCAL,
      logLevel: 'info',
      isGiven: { zones: false, nodesPerZone: false },
    });
  });

  it('takes settings as variables or flags; a flag takes precedence', () => {
    const environment = {
      TRIPTYCH_ZONES: '1',
      TRIPTYCH_NODES_PER_ZONE: '4',
      TRIPTYCH_PORT: '0',
      TRIPTYCH_DATA: 'elsewhere',
      TRIPTYCH_LOG_LEVEL: 'debug',
    };
    expect(startConfiguration({}, environment)).toEqual({
      zones: 1,
      nodesPerZone: 4,
      port: 0,
      dataDirectory: path.resolve('elsewhere'),
      fresh: false,
      withoutSamples: false,
      regionDelayMs: 100,
      faults: false,
      console: true,
      hasCache: false,
      engine: 'triptych',
      cors: LOCAL,
      logLevel: 'debug',
      isGiven: { zones: true, nodesPerZone: true },
    });
    const flags = {
      zones: '5',
      'nodes-per-zone': '1',
      port: '4000',
      data: 'there',
      fresh: true,
      faults: true,
      console: 'off',
      auth: true,
    };
    expect(startConfiguration(flags, environment)).toEqual({
      zones: 5,
      nodesPerZone: 1,
      port: 4000,
      dataDirectory: path.resolve('there'),
      fresh: true,
      withoutSamples: false,
      regionDelayMs: 100,
      faults: true,
      console: false,
      hasCache: false,
      auth: true,
      engine: 'triptych',
      cors: LOCAL,
      logLevel: 'debug',
      isGiven: { zones: true, nodesPerZone: true },
    });
  });

  it('takes a backup to restore, and a time with or without a zone', () => {
    const restoreAt = (at: string) =>
      startConfiguration({}, { TRIPTYCH_RESTORE: 'backup', TRIPTYCH_RESTORE_AT: at }).restore?.atMs;
    expect(startConfiguration({}, { TRIPTYCH_RESTORE: 'backup' }).restore).toEqual({
      backup: path.resolve('backup'),
      atMs: null,
    });
    expect(restoreAt('2026-12-24T18:00:00Z')).toBe(Date.UTC(2026, 11, 24, 18));
    expect(restoreAt('2026-12-24T18:00+01:00')).toBe(Date.UTC(2026, 11, 24, 17));
    expect(restoreAt('2026-12-24 18:00:30')).toBe(new Date(2026, 11, 24, 18, 0, 30).getTime());
    for (const wrong of ['yesterday', '24.12.2026 18:00', '2026-12-24', '2026-13-24T18:00', '18:00']) {
      expect(() => restoreAt(wrong)).toThrow(
        `TRIPTYCH_RESTORE_AT is "${wrong}": expected a date and time of day, such as 2026-12-24T18:00:00Z`,
      );
    }
    expect(() => startConfiguration({}, { TRIPTYCH_RESTORE_AT: '2026-12-24T18:00Z' })).toThrow(
      'expected TRIPTYCH_RESTORE as well',
    );
    expect(() => startConfiguration({ fresh: true }, { TRIPTYCH_RESTORE: 'backup' })).toThrow(
      'expected no --fresh: choose an empty directory with --data',
    );
  });

  it('treats an empty variable as unset', () => {
    expect(startConfiguration({}, { TRIPTYCH_ZONES: '' }).zones).toBe(3);
  });

  it('refuses an empty flag instead of using the default', () => {
    expect(() => startConfiguration({ fresh: true, data: '' }, { TRIPTYCH_DATA: '/elsewhere' })).toThrow(
      '--data is "": expected a value, or no --data',
    );
  });

  it.each([
    [{ TRIPTYCH_ZONES: '10' }, 'TRIPTYCH_ZONES is "10": expected a whole number from 1 to 9'],
    [{ TRIPTYCH_ZONES: '0' }, 'TRIPTYCH_ZONES is "0": expected a whole number from 1 to 9'],
    [{ TRIPTYCH_ZONES: '2.5' }, 'TRIPTYCH_ZONES is "2.5": expected a whole number from 1 to 9'],
    [{ TRIPTYCH_ZONES: '0x3' }, 'TRIPTYCH_ZONES is "0x3": expected a whole number from 1 to 9'],
    [{ TRIPTYCH_NODES_PER_ZONE: 'two' }, 'TRIPTYCH_NODES_PER_ZONE is "two": expected a whole number from 1 to 9'],
    [{ TRIPTYCH_PORT: '-1' }, 'TRIPTYCH_PORT is "-1": expected a whole number from 0 to 65000'],
    [
      { TRIPTYCH_LOG_LEVEL: 'loud' },
      'TRIPTYCH_LOG_LEVEL is "loud": expected one of fatal, error, warn, info, debug, trace, silent',
    ],
  ])('refuses %o and names the variable, the value and what was expected', (environment, line) => {
    expect(complaint(() => startConfiguration({}, environment))).toBe(line);
  });

  it('names the flag if the value came from one, and has a line for each wrong value', () => {
    expect(complaint(() => startConfiguration({ zones: 'x' }, { TRIPTYCH_PORT: 'y' }))).toBe(
      '--zones is "x": expected a whole number from 1 to 9\nTRIPTYCH_PORT is "y": expected a whole number from 0 to 65000',
    );
  });
});

describe('the configuration of a child', () => {
  it('gives a store node its location, ports, peers and data directory', () => {
    expect(storeConfiguration(STORE)).toEqual({
      nodeId: 'a1',
      zone: 'zone-a',
      region: 'local',
      host: '127.0.0.1',
      clusterId: 'c-1',
      logLevel: 'info',
      adminPort: 3010,
      wirePort: 3004,
      warmsUp: true,
      secretFile: path.resolve('data/secret'),
      adminTokenFile: path.resolve('data/admin-token'),
      dataDirectory: path.resolve('data/a1'),
      members: [MEMBER],
      seeds: [
        { host: '127.0.0.1', port: 3004 },
        { host: 'b1.example', port: 3005 },
        { host: 'fd00::1', port: 3006 },
      ],
      replicationFactor: 3,
      faults: false,
      survive: 'nothing',
      durability: 'commit',
      periodicSyncMs: 10_000,
    });
    expect(storeConfiguration({ ...STORE, TRIPTYCH_FAULTS: 'on', TRIPTYCH_REPLICATION_FACTOR: '1' })).toMatchObject({
      faults: true,
      replicationFactor: 1,
    });
  });

  it('gives a gateway its HTTP port, and the round robin its gateways', () => {
    expect(gatewayConfiguration({ ...ZONED, TRIPTYCH_PORT_HTTP: '3001' })).toMatchObject({
      zone: 'zone-a',
      httpPort: 3001,
      members: [MEMBER],
      hostedServices: {},
      drainNoticeMs: 0,
      keepAliveMs: 72_000,
      corsOrigins: [],
    });
    const roundRobin = { ...COMMON, TRIPTYCH_PORT_HTTP: '3000', TRIPTYCH_GATEWAYS: '127.0.0.1:3001,127.0.0.1:3002' };
    expect(roundRobinConfiguration(roundRobin)).toMatchObject({
      httpPort: 3000,
      gateways: [
        { host: '127.0.0.1', port: 3001 },
        { host: '127.0.0.1', port: 3002 },
      ],
    });
  });

  it('needs the directory of the certificates if TLS is on', () => {
    expect(complaint(() => storeConfiguration({ ...STORE, TRIPTYCH_TLS: 'required' }))).toBe(
      'TRIPTYCH_TLS_DIR is not set: expected the certificate directory, because TRIPTYCH_TLS is required',
    );
    expect(storeConfiguration({ ...STORE, TRIPTYCH_TLS: 'optional', TRIPTYCH_TLS_DIR: 'tls' }).tls).toEqual({
      mode: 'optional',
      directory: path.resolve('tls'),
    });
    expect(storeConfiguration({ ...STORE, TRIPTYCH_TLS_DIR: 'tls' }).tls).toBeUndefined();
    expect([{}, { tls: true }].map((flags) => startConfiguration(flags, {}).tls)).toEqual([undefined, 'required']);
  });

  it('reads where services of other processes listen', () => {
    const read = (services: string) =>
      gatewayConfiguration({ ...ZONED, TRIPTYCH_PORT_HTTP: '3001', TRIPTYCH_SERVICES: services });
    expect(read('rows=rows.example:4100, films=[fd00::1]:4200').hostedServices).toEqual({
      rows: { host: 'rows.example', port: 4100 },
      films: { host: 'fd00::1', port: 4200 },
    });
    for (const wrong of ['rows', 'rows=4100', 'row=127.0.0.1:4100', 'rows=127.0.0.1:4100,rows=127.0.0.1:4101']) {
      expect(complaint(() => read(wrong))).toBe(
        `TRIPTYCH_SERVICES is ${JSON.stringify(wrong)}: expected a comma-separated list of service=host:port, where service is one of favorites, films, bookmarks, ratings, rows`,
      );
    }
  });

  it('listens on loopback unless it is told otherwise', () => {
    const { TRIPTYCH_HOST: _, ...others } = { ...ZONED, TRIPTYCH_PORT_HTTP: '3001' };
    expect(gatewayConfiguration(others).host).toBe('127.0.0.1');
  });

  describe('of access control', () => {
    const GATEWAY = { ...ZONED, TRIPTYCH_PORT_HTTP: '3001' };
    const AUTH = {
      TRIPTYCH_AUTH_KEYS: 'keys.json',
      TRIPTYCH_AUTH_ISSUER: 'https://id.example/',
      TRIPTYCH_AUTH_AUDIENCE: 'triptych',
    };

    it('names the keys, the issuer and the audience', () => {
      expect(gatewayConfiguration(GATEWAY).auth).toBeNull();
      const auth = {
        keys: path.resolve('keys.json'),
        issuers: ['https://id.example/'],
        audiences: ['triptych'],
        audienceClaim: 'aud',
        mapsUsers: false,
        toleranceS: 15,
      };
      expect(gatewayConfiguration({ ...GATEWAY, ...AUTH }).auth).toEqual(auth);
      const url = 'https://id.example/.well-known/jwks.json';
      expect(gatewayConfiguration({ ...GATEWAY, ...AUTH, TRIPTYCH_AUTH_KEYS: url }).auth).toMatchObject({ keys: url });
    });

    it.each(Object.keys(AUTH) as (keyof typeof AUTH)[])(
      'is refused without %s, so that a gateway is never open by mistake',
      (name) => {
        const { [name]: _, ...others } = AUTH;
        expect(complaint(() => gatewayConfiguration({ ...GATEWAY, ...others }))).toMatch(
          new RegExp(`^${name} is not set: expected .* because another TRIPTYCH_AUTH_ variable is set$`),
        );
      },
    );

    it.each(['http://id.example/keys', 'ftp://id.example/keys', 'https://', 'https://ann:secret@id.example/keys'])(
      'refuses keys from %s',
      (place) => {
        expect(complaint(() => gatewayConfiguration({ ...GATEWAY, ...AUTH, TRIPTYCH_AUTH_KEYS: place }))).toBe(
          `TRIPTYCH_AUTH_KEYS is ${JSON.stringify(place)}: expected the path or https URL of a JSON Web Key Set`,
        );
      },
    );
  });

  it('names every variable that is missing', () => {
    expect(complaint(() => roundRobinConfiguration({})).split('\n')).toEqual([
      'TRIPTYCH_NODE_ID is not set: expected 1 to 128 characters of A-Z a-z 0-9 . _ ~ -',
      'TRIPTYCH_REGION is not set: expected 1 to 128 characters of A-Z a-z 0-9 . _ ~ -',
      'TRIPTYCH_CLUSTER_ID is not set: expected 1 to 128 characters of A-Z a-z 0-9 . _ ~ -',
      'TRIPTYCH_PORT_HTTP is not set: expected a whole number from 1 to 65535',
      'TRIPTYCH_GATEWAYS is not set: expected a comma-separated list of host:port',
    ]);
  });

  it.each([
    ['TRIPTYCH_NODE_ID', 'a/1', '1 to 128 characters of A-Z a-z 0-9 . _ ~ -'],
    ['TRIPTYCH_NODE_ID', '..', '1 to 128 characters of A-Z a-z 0-9 . _ ~ -'],
    ['TRIPTYCH_PORT_WIRE', '70000', 'a whole number from 1 to 65535'],
    ['TRIPTYCH_SEEDS', 'a1', 'a comma-separated list of host:port'],
    ['TRIPTYCH_SEEDS', 'a1:0', 'a comma-separated list of host:port'],
    ['TRIPTYCH_SEEDS', 'a1:3004,', 'a comma-separated list of host:port'],
    ['TRIPTYCH_MEMBERS', '[', 'a non-empty JSON array of members'],
    ['TRIPTYCH_MEMBERS', '[]', 'a non-empty JSON array of members'],
    ['TRIPTYCH_MEMBERS', JSON.stringify([{ ...MEMBER, weight: 0 }]), 'a non-empty JSON array of members'],
    ['TRIPTYCH_MEMBERS', JSON.stringify([{ ...MEMBER, weigth: 1 }]), 'a non-empty JSON array of members'],
    ['TRIPTYCH_FAULTS', 'yes', 'one of off, on'],
  ])('refuses %s = %s', (variable, value, expected) => {
    expect(complaint(() => storeConfiguration({ ...STORE, [variable]: value }))).toBe(
      `${variable} is ${JSON.stringify(value)}: expected ${expected}`,
    );
  });

  it('is frozen', () => {
    expect(Object.isFrozen(storeConfiguration(STORE))).toBe(true);
  });
});
