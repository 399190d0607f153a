import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { type BackupState, connectCluster, readReport, writeReport } from '@app/cluster-admin';
import { isBehind, reportLines } from './backup-report.js';
import { keepBackingUp, nextStartMs, type ContinuousRequest } from './continuous-backup.js';
import { runBackup } from './run-backup.js';
import { WireCluster } from '../testing/wire-cluster.js';
import { S3Server } from '../testing/s3-server.js';

const WAIT = { timeout: 60_000, interval: 20 };
const BACKUP = 's3://films/nightly';

describe('a continuous backup', () => {
  let cluster: WireCluster;
  let server: S3Server;
  let controller: AbortController;
  let state: BackupState;
  beforeEach(async () => {
    [cluster, server] = await Promise.all([WireCluster.startOne(), S3Server.start()]);
    for (const [name, value] of Object.entries(server.environment)) vi.stubEnv(name, value);
    controller = new AbortController();
    state = { coveredMs: null, withinMs: null, failure: null };
  });
  afterEach(async () => {
    vi.unstubAllEnvs();
    await Promise.all([cluster.end(), server.stop()]);
  });

  const run = (more: Partial<ContinuousRequest> = {}): Promise<boolean> => {
    const keyFile = cluster.in('key');
    const report = (changed: Partial<BackupState>): BackupState => (state = { ...state, ...changed });
    return keepBackingUp({
      ...cluster.request,
      to: BACKUP,
      keyFile,
      readCluster: () => cluster.backedUp(),
      everyMs: 60_000,
      signal: controller.signal,
      report,
      ...more,
    });
  };
  const films = (): Promise<string[]> => cluster.films({ backup: BACKUP, keyFile: cluster.in('key') });

  it('adds what is written, also after the archive could not be reached for a while, and says so', async () => {
    await cluster.add('alien');
    const running = run({ everyMs: 600 });
    await vi.waitUntil(() => typeof state.coveredMs === 'number', WAIT);
    server.faultFor = (request) => (request.startsWith('PUT') ? 'refuse' : null);
    await cluster.add('brazil');
    await vi.waitUntil(() => state.failure?.includes('AccessDenied'), WAIT);
    expect(await films()).toEqual(['alien']);
    server.faultFor = () => null;
    await vi.waitUntil(() => state.failure === null, WAIT);
    expect(await films()).toEqual(['alien', 'brazil']);
    expect(cluster.printed).toEqual(
      expect.arrayContaining([expect.stringMatching(/AccessDenied.*retrying in 1 s/), 'the backup is up to date again']),
    );
    controller.abort();
    await running;
  });

  it('does not continue with another cluster that takes the place of the first', async () => {
    const found = await cluster.backedUp();
    let { clusterId } = found.settings;
    const running = run({ everyMs: 300, readCluster: async () => ({ ...found, settings: { ...found.settings, clusterId } }) });
    await vi.waitUntil(() => typeof state.coveredMs === 'number', WAIT);
    clusterId = 'another';
    await vi.waitUntil(() => state.failure !== null, WAIT);
    expect(state.failure).toBe(`${BACKUP} is a backup of another cluster (far): choose another location with --to`);
    controller.abort();
    await running;
  });

  it('ends at once when it is asked to, and returns whether it was up to date', async () => {
    const running = run();
    await vi.waitUntil(() => typeof state.coveredMs === 'number', WAIT);
    controller.abort();
    expect(await running).toBe(true);
    expect(state).toMatchObject({ withinMs: null, failure: null });
  });

  it('fails at the start if something has to be changed first', async () => {
    await expect(run({ to: 's3://other' })).rejects.toThrow('NoSuchBucket');
    expect(state.failure).toContain('NoSuchBucket');
  });

  it('names the reason why it cannot begin, even if `status` cannot be told', async () => {
    const connection = connectCluster(cluster.in('missing'), {});
    const request = { ...cluster.request, everyMs: 60_000, release: null };
    await expect(runBackup(connection, request, cluster.output)).rejects.toThrow('no cluster is running');
    expect(cluster.printed).toEqual([expect.stringContaining('triptych status cannot show this backup')]);
  });
});

it('the next run begins early enough to end in time, even if it takes twice as long', () => {
  expect(nextStartMs(0, 2_000, 60_000)).toBe(56_000);
  expect(nextStartMs(0, 20_000, 60_000)).toBe(20_000);
  expect(nextStartMs(0, 90_000, 60_000)).toBe(90_000);
});

describe('the report for status', () => {
  const upToDate: BackupState = { coveredMs: 1_000_000, withinMs: 60_000, failure: null };

  it('calls a backup behind that promised more, whether it failed or was killed', () => {
    expect(isBehind(upToDate, 1_080_000)).toBe(false);
    expect(isBehind(upToDate, 1_100_000)).toBe(true);
    expect(isBehind({ ...upToDate, withinMs: null }, 9_000_000)).toBe(false);
    expect(reportLines({ '/a': upToDate }, 1_010_000)).toEqual(['backup /a is complete up to 1970-01-01T00:16:40.000Z']);
    expect(reportLines({ '/a': upToDate }, 9_000_000)).toEqual([
      'BACKUP BEHIND: /a is complete up to 1970-01-01T00:16:40.000Z: the backup process has stopped or is still copying',
    ]);
    expect(reportLines({ '/a': { coveredMs: null, withinMs: null, failure: 'no space' } }, 0)).toEqual([
      'BACKUP FAILED: /a has no restore point yet: no space',
    ]);
  });

  it('is kept for each location', () => {
    const directory = fs.mkdtempSync(path.join(tmpdir(), 'backup-report-'));
    try {
      expect(readReport(directory)).toEqual({});
      writeReport(directory, '/a', upToDate);
      writeReport(directory, 's3://b', { failure: 'x' });
      writeReport(directory, '/a', { failure: 'y' });
      expect(readReport(directory)).toEqual({
        '/a': { ...upToDate, failure: 'y' },
        's3://b': { coveredMs: null, withinMs: null, failure: 'x' },
      });
      // A mistyped location is dropped from the report once a backup to another location succeeds.
      writeReport(directory, '/a', upToDate);
      expect(readReport(directory)).toEqual({ '/a': upToDate });
    } finally {
      fs.rmSync(directory, { recursive: true });
    }
  });
});
