import { expect, it, vi } from 'vitest';
import { runOn } from '../../../apps/cli/src/testing/cluster-commands.js';
import { notServingReason } from './process-health.js';
import { stubClusters } from '../../local-cluster/src/testing/stub-clusters.js';

vi.setConfig({ testTimeout: 60_000 });
const stubs = stubClusters();

async function status(...options: string[]): Promise<string[]> {
  const lines: string[] = [];
  await runOn(stubs.directory, ['status', ...options], (line) => lines.push(line));
  return lines;
}

it('a store node that is not ready holds up zone restarts, and `status` shows it with its problems', async () => {
  const cluster = await stubs.cluster({ STUB_TROUBLED: 'b1' });
  expect((await status()).slice(-2)).toEqual(['b1 is not ready: it is cut off', 'b1 has a problem: it has expired']);
  expect(JSON.parse((await status('--json')).join('\n'))).toMatchObject({
    problems: [
      { process: 'b1', kind: 'not-ready' },
      { process: 'b1', kind: 'certificate', detail: 'it has expired' },
    ],
  });
  const stores = cluster.status().processes.filter(({ role }) => role === 'store');
  expect(await notServingReason(cluster.connection, stores)).toBe('b1 is not ready: it is cut off');
});
