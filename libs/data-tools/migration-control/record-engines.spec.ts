import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { readEnginesFile } from '@app/environment';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { recordEngines } from './record-engines.js';

const contactPoints = [{ host: '127.0.0.1', port: 9042 }];
const MIGRATING = { clusterId: 'one', migration: { from: 'cassandra', contactPoints } };
let directory: string;
beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'triptych-engines-'));
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));
const writeCluster = (record: object): void =>
  writeFileSync(path.join(directory, 'cluster.json'), JSON.stringify({ format: 1, processes: [], ...record }));

it('records the first engine as serving, until the settings name one', () => {
  writeCluster(MIGRATING);
  recordEngines(directory, 'one', { serving: null, writesBoth: true });
  expect(readEnginesFile(directory, 'one')).toEqual({
    clusterId: 'one',
    serving: 'cassandra',
    isChosen: false,
    writesBoth: true,
    contactPoints,
  });
  recordEngines(directory, 'one', { serving: 'triptych', writesBoth: false });
  expect(readEnginesFile(directory, 'one')).toEqual({
    clusterId: 'one',
    serving: 'triptych',
    isChosen: true,
    writesBoth: false,
    contactPoints,
  });
});

it('records nothing without a cluster, for another cluster, or for one with a single engine', () => {
  const record = (): void => recordEngines(directory, 'one', { serving: 'triptych', writesBoth: false });
  record();
  for (const cluster of [{ ...MIGRATING, clusterId: 'another' }, { clusterId: 'one' }]) {
    writeCluster(cluster);
    record();
  }
  expect(readdirSync(directory)).toEqual(['cluster.json']);
});
