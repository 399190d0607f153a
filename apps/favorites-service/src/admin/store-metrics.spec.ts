import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { STORED_TABLES } from '@app/contracts';
import { startNode, type RunningNode } from '@app/store/server';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { lacks } from '../../../../test/support/capability.js';
import { NO_PROMETHEUS, promtool } from '../../../../test/support/prometheus.js';
import { storeClient } from '../testing/store-client.js';
import { storeMetrics } from './store-metrics.js';

let directory: string;
let running: RunningNode;
let text: string;
beforeAll(async () => {
  directory = mkdtempSync(path.join(tmpdir(), 'store-metrics-'));
  running = await startNode({
    zone: 'zone-a',
    node: 'a1',
    directory: path.join(directory, 'data'),
    tables: STORED_TABLES,
    clusterId: 'cluster-1',
  });
  const client = storeClient(running.address.port);
  try {
    await vi.waitFor(() => client.add('alien-1979'), 30_000);
  } finally {
    client.wire.close();
  }
  text = storeMetrics({
    names: { role: 'store', node: 'a1', zone: 'zone-a', clusterId: 'cluster-1', release: '0.1.0' },
    running,
    freeBytes: () => 5e9,
    tls: () => null,
  });
});
afterAll(async () => {
  await running.stop(0);
  rmSync(directory, { recursive: true });
});

const valueOf = (series: string): number =>
  Number(
    text
      .split('\n')
      .find((line) => line.startsWith(`${series} `))
      ?.split(' ')
      .at(-1),
  );

describe('the metrics of a store node', () => {
  it('count calls by kind and outcome, with the time that a quorum took', () => {
    for (const call of ['prepare', 'commit']) {
      expect(valueOf(`triptych_store_calls_total{call="${call}",outcome="answered"}`)).toBeGreaterThan(0);
      expect(valueOf(`triptych_store_call_duration_seconds_count{call="${call}"}`)).toBe(
        valueOf(`triptych_store_calls_total{call="${call}",outcome="answered"}`),
      );
    }
    expect(valueOf('triptych_store_call_duration_seconds_sum{call="commit"}')).toBeGreaterThan(0);
  });

  it('have the state of disk, log and replicas', () => {
    expect(valueOf('triptych_storage_open')).toBe(1);
    expect(valueOf('triptych_disk_free_bytes')).toBe(5e9);
    expect(valueOf('triptych_log_bytes')).toBeGreaterThan(0);
    expect(valueOf('triptych_log_syncs_total')).toBeGreaterThan(0);
    expect(
      [
        'triptych_slots_without_vote',
        'triptych_damaged_rows',
        'triptych_hints_waiting_bytes',
        'triptych_checkpoint_failures_total',
      ].map(valueOf),
    ).toEqual([0, 0, 0, 0]);
    expect(valueOf('triptych_process_info{role="store",node="a1",zone="zone-a",cluster="cluster-1",release="0.1.0"}')).toBe(1);
  });

  it.skipIf(lacks('prometheus', NO_PROMETHEUS))('follow the naming rules of Prometheus', () => {
    expect(promtool(['check', 'metrics'], text)).toEqual({ ok: true, said: '' });
  });
});
