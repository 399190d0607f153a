/** Gives an upgraded cluster the data format of this release. Only an operator does that, because it ends rollback. */
import { ADMIN_API, callTo } from '@app/admin-api';
import { callAnyMember, RESPONSE_TIMEOUT_MS, type StepPorts } from './change-steps.js';

/** @throws CommandError with the reason */
export async function finishUpgrade(cluster: StepPorts['cluster']): Promise<void> {
  await callAnyMember(cluster, null, callTo(ADMIN_API.finishUpgrade, { timeoutMs: RESPONSE_TIMEOUT_MS }));
}
