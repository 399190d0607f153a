import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { newAuthority } from '@app/certificates';
import { DEFAULT_OPTIONS } from '../drill-options.js';
import { readAccess, requireLastingToken } from './access.js';
import { rejectBuiltInFaults } from './built-in-faults.js';
import { selectCluster } from './tested-cluster.js';

it('accepts a token as people paste it', () => {
  expect(readAccess({}, { TRIPTYCH_TOKEN: 'Bearer a.b.c\r\n' }).token).toBe('a.b.c');
  expect(() => readAccess({}, { TRIPTYCH_TOKEN: 'a.b\n.c' })).toThrow('TRIPTYCH_TOKEN contains spaces');
});

it('reads certificate authorities in PEM and DER, and rejects anything else', () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-ca-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const read = (content: string | Buffer): string | undefined => {
    writeFileSync(path.join(directory, 'ca'), content);
    return readAccess({ ca: path.join(directory, 'ca') }, {}).ca;
  };
  const { certificate, key } = newAuthority('films', Date.now());
  expect(read(`\uFEFF# Ours\n${certificate}${certificate}`.replaceAll('\n', '\r\n'))).toBe(certificate + certificate);
  expect(read(new X509Certificate(certificate).raw)).toBe(certificate);
  expect(() => read(key)).toThrow('is not a certificate');
});

it('rejects a token that would expire before the cleanup', () => {
  const token = `e30.${Buffer.from('{"exp":1300}').toString('base64url')}.c2ln`;
  expect(() => requireLastingToken({ token }, 301, 1_000_000)).toThrow(
    'expires in 300 s, but the drill and its cleanup need about 301 s',
  );
  expect(() => requireLastingToken({ token }, 299, 1_000_000)).not.toThrow();
  expect(() => requireLastingToken({ token: 'opaque' }, 299)).not.toThrow();
});

it('never selects a production deployment by a variable', async () => {
  const environment = { TRIPTYCH_CONTEXT: 'production', TRIPTYCH_SEEDS: 'a.example:3001' };
  expect(await selectCluster({ ...DEFAULT_OPTIONS, drills: [] }, { environment })).toEqual({ kind: 'temporary', cluster: null });
});

it('rejects the named drills for a deployment, and says what to use', async () => {
  const options = { ...DEFAULT_OPTIONS, drills: [], target: ['https://lb.example'] };
  await expect(rejectBuiltInFaults({ ...options, all: true }, null, {})).rejects.toThrow('--all needs a local cluster');
  await expect(rejectBuiltInFaults(options, null, {})).rejects.toThrow('pass --script FILE');
});
