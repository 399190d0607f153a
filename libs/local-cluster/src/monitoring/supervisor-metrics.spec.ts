import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it } from 'vitest';
import { writeReport } from '@app/cluster-admin';
import { serveSupervisorMetrics } from './supervisor-metrics.js';

it('tells whether the backups are up to date', async () => {
  const dataDirectory = mkdtempSync(path.join(tmpdir(), 'supervisor-'));
  const metrics = await serveSupervisorMetrics({
    clusterId: 'c',
    release: null,
    dataDirectory,
    print: () => expect.unreachable(),
  });
  const scrape = async () => (await fetch(`http://127.0.0.1:${metrics.metricsPort}/metrics`)).text();
  try {
    expect(await scrape()).toContain('triptych_process_info{role="supervisor"');
    const coveredMs = Date.now() - 5_000;
    writeReport(dataDirectory, '/backups/a', { coveredMs, withinMs: 60_000 });
    writeReport(dataDirectory, 's3://b/c', { coveredMs: 1_000, withinMs: null, failure: 'access denied' });
    const text = await scrape();
    expect(text).toContain('triptych_backup_behind{to="/backups/a"} 0\ntriptych_backup_behind{to="s3://b/c"} 1\n');
    expect(text).toContain(
      `triptych_backup_covered_timestamp_seconds{to="/backups/a"} ${coveredMs / 1_000}\ntriptych_backup_covered_timestamp_seconds{to="s3://b/c"} 1\n`,
    );
  } finally {
    metrics.close();
    rmSync(dataDirectory, { recursive: true });
  }
});
