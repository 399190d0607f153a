import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { addSystemFiles } from '../../../test/support/system-files.js';
import { makeCertificates } from './index.js';

const DAY_MS = 24 * 60 * 60 * 1000;
const NOW_MS = Date.UTC(2026, 5, 1);

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'certificates-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

const make = (nowMs: number) =>
  makeCertificates({ directory, clusterId: 'films', processes: [{ role: 'store', name: 'a1' }], nowMs });
const certificateIn = (file: string) => new X509Certificate(readFileSync(path.join(directory, file)));

it('certificates that were made while the clock was ahead are renewed once it is right, also that of the authority', () => {
  make(NOW_MS + 30 * DAY_MS);
  const early = { authority: certificateIn('ca.crt'), own: certificateIn('store/a1/tls.crt') };
  expect(make(NOW_MS).map(({ change }) => change)).toEqual(['renewed']);
  const [authority, own] = [certificateIn('store/a1/ca.crt'), certificateIn('store/a1/tls.crt')];
  for (const { validFromDate, validToDate } of [authority, own]) {
    expect(validFromDate.getTime()).toBeLessThan(NOW_MS);
    expect(validToDate.getTime()).toBeGreaterThan(NOW_MS + 300 * DAY_MS);
  }
  expect(own.checkIssued(authority)).toBe(true);
  // Processes that have only the old or only the new files still understand each other.
  expect([early.own.checkIssued(authority), own.checkIssued(early.authority)]).toEqual([true, true]);
  expect([early.own.verify(authority.publicKey), own.verify(early.authority.publicKey)]).toEqual([true, true]);
  expect(make(NOW_MS).map(({ change }) => change)).toEqual(['kept']);
});

it('the folders that systems leave are not taken for processes', () => {
  for (const folder of [directory, path.join(directory, 'store')]) addSystemFiles(folder);
  expect(make(NOW_MS).map(({ process }) => process)).toEqual(['store/a1']);
});
