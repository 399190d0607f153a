import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import {
  backupConfiguration,
  backupLocation,
  ConfigurationError,
  gatewayConfiguration,
  startConfiguration,
  storeConfiguration,
} from './index.js';

const NOT_PATHS = [
  ...['gs://films/x', 'azure://films', 'https://s3.example/films', 'file:///backup', 's3a://films', 'S3://films/x'],
  ...['s3:/films', 's3:films', 's3//films', ' s3://films', '"s3://films"', 's3://films/x\n'],
  ...['nas:/backup', 'ann@nas:backup', '[::1]:backup', 'C:\\backup', '\\\\nas\\backup'],
  ...['~ann', '~ann/backup', '$HOME/backup', '${HOME}/backup', '%TEMP%', '-', ' ', '/backup\r', ''],
];

beforeEach(() => void vi.stubEnv('HOME', '/people/ann'));
afterEach(() => void vi.unstubAllEnvs());

describe('the location of a backup', () => {
  it.each(NOT_PATHS)('is not %j', (text) => {
    expect(() => backupLocation(text)).toThrow(ConfigurationError);
    expect(() => backupLocation(text)).toThrow(`is ${JSON.stringify(text)}: expected a local path or s3://BUCKET/PREFIX`);
  });

  it.each([
    '//nas/films',
    '/backup/$HOSTNAME',
    '/backup-$(POD)',
    's3://films/${ENV}',
    's3://films/x?region=eu',
    '/backup ',
    's3://films/x ',
  ])('cannot be %j, which would put the backup in an unintended location', (text) =>
    expect(() => backupLocation(text)).toThrow('expected a local path or s3://BUCKET/PREFIX, '),
  );

  it.each([
    ['s3://films/x', 's3://films/x'],
    ['~', '/people/ann'],
    ['~/', '/people/ann'],
    ['~//films/x', '/people/ann/films/x'],
    ['/backup/18:00', '/backup/18:00'],
    ...['films', 'a/b:c', 'a/~', './~', './$x', './gs:/x', '../x', 'my films', 'films-2026-12-24T18:00:00+01:00/x'].map(
      (text) => [text, path.resolve(text)],
    ),
  ])('%j is %j', (text, location) => {
    expect(backupLocation(text)).toBe(location);
  });

  it('is not in the working directory if ~ cannot be expanded', () => {
    vi.stubEnv('HOME', '');
    expect(() => backupLocation('~/films')).toThrow('HOME is not set');
  });
});

describe('a setting with a path', () => {
  it('expands ~', () => {
    expect(startConfiguration({ data: '~/d' }, { TRIPTYCH_BACKUP_KEY: '~/k' })).toMatchObject({
      dataDirectory: '/people/ann/d',
      backupKey: '/people/ann/k',
    });
  });

  it.each(['TRIPTYCH_DATA', 'TRIPTYCH_BACKUP_KEY', 'TRIPTYCH_RESTORE'])('%s rejects what is not a path', (name) => {
    // An empty variable counts as unset.
    for (const text of NOT_PATHS.filter((one) => one !== ''))
      expect(() => startConfiguration({}, { [name]: text })).toThrow(`${name} is ${JSON.stringify(text)}`);
  });

  it.each<[string, (environment: Record<string, string>) => unknown]>([
    ['TRIPTYCH_DATA', (environment) => startConfiguration({}, environment)],
    ['TRIPTYCH_BACKUP_KEY', backupConfiguration],
    ['TRIPTYCH_DATA_DIR', storeConfiguration],
    ['TRIPTYCH_SECRET_FILE', storeConfiguration],
    ['TRIPTYCH_ADMIN_TOKEN_FILE', storeConfiguration],
    ['TRIPTYCH_TLS_DIR', storeConfiguration],
    ['TRIPTYCH_ENDPOINTS', gatewayConfiguration],
    ['TRIPTYCH_CASSANDRA_CA', gatewayConfiguration],
  ])('%s is never in a bucket', (name, configure) => {
    expect(() => configure({ [name]: 's3://films/x' })).toThrow(`${name} is "s3://films/x": expected a local path, not a URL`);
  });

  it('TRIPTYCH_AUTH_KEYS does not take a mistyped URL for a file', () => {
    expect(() => gatewayConfiguration({ TRIPTYCH_AUTH_KEYS: 'https:/id.example/keys' })).toThrow(
      'TRIPTYCH_AUTH_KEYS is "https:/',
    );
  });
});
