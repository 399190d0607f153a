import { expect, it, vi } from 'vitest';
import { triptych } from '../../../apps/cli/src/testing/triptych.js';
import { stubClusters } from '../../local-cluster/src/testing/stub-clusters.js';
import { surveyCluster } from './status/survey.js';
import { stopVerdict } from './status/verdicts.js';

vi.setConfig({ testTimeout: 60_000 });
const stubs = stubClusters();

async function status(...options: string[]): Promise<string[]> {
  const { code, lines } = await triptych(['status', ...options, '--data', stubs.directory]);
  expect(code).toBe(1);
  return lines;
}

it('a store node that is not ready holds up zone restarts, and `status` shows it with its problems', async () => {
  const cluster = await stubs.cluster({ STUB_TROUBLED: 'b1' });
  expect((await status()).slice(-3, -1)).toEqual(['b1 has a problem: it has expired', 'b1 is not ready: it is cut off']);
  expect(JSON.parse((await status('--json')).join('\n'))).toMatchObject({
    problems: [
      { process: 'b1', kind: 'not-ready' },
      { process: 'b1', kind: 'certificate', detail: 'it has expired' },
    ],
  });
  const verdict = stopVerdict(await surveyCluster(cluster.connection), ['zone-a']);
  expect(verdict).toMatchObject({ ok: false, findings: [{ detail: 'b1 is not ready: it is cut off' }] });
});
