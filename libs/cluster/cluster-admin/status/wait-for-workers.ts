import { waitUntil } from '@app/runtime';
import type { Output } from '@app/terminal';
import type { AdminConnection } from '../admin-call.js';
import { workerChangesOf } from './findings.js';
import { isStoreLost } from './process-faults.js';
import { surveyCluster } from './survey.js';

const TIMEOUT_MS = 5 * 60_000;

/**
 * The hosts of a new cluster add their workers just after it has started. A command waits for this step if a membership change
 * would interrupt it. After the timeout, or if the cluster cannot be reached, the command continues and reports its own error.
 */
export async function waitForWorkers(cluster: AdminConnection, output: Output): Promise<void> {
  const pending = (): Promise<string | true> =>
    surveyCluster(cluster).then(
      // Nodes that wait for lost disks begin no change.
      (survey) => [...survey.stores.values()].some(isStoreLost) || (workerChangesOf(survey)[0]?.detail ?? true),
      () => true,
    );
  if ((await pending()) === true) return;
  await waitUntil(pending, {
    intervalMs: 500,
    timeoutMs: TIMEOUT_MS,
    onTimeout: () => {},
    progress: output.progress({ label: 'waiting' }),
  });
}
