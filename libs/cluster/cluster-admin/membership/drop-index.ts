/** Ends the index of a list. Applications never do that, because one that no longer declares an index may run beside one that does. */
import { ADMIN_API, callTo } from '@app/admin-api';
import { callAnyMember, RESPONSE_TIMEOUT_MS, type StepPorts } from './change-steps.js';

/** @throws CommandError with the reason */
export async function dropIndex(cluster: StepPorts['cluster'], list: string): Promise<void> {
  await callAnyMember(cluster, null, callTo(ADMIN_API.dropIndex, { parameters: { list }, timeoutMs: RESPONSE_TIMEOUT_MS }));
}
