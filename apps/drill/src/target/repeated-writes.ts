/**
 * Finds out whether a load balancer repeats a write whose response was lost. The gateway applies one add and drops the response.
 * The add has the condition that the film is absent, so only a second attempt can fail with 412.
 */
import { codeIn, type HttpRequest } from '@app/client/core';
import { requestOf } from '../load/action.js';
import type { LoadPlan } from '../load/load-plan.js';
import { type Access, NodeHttp, zoneIn } from '../load/node-http.js';
import { filmName, plainUsers } from '../load/population.js';

/**
 * Call it after the lists have been checked, because the add is not in the history.
 * @returns null if the gateway did not drop the response, or if another request failed
 */
export async function repeatsWrites(
  plan: Pick<LoadPlan, 'gateways' | 'userPrefix' | 'list' | 'films'>,
  access: Access,
): Promise<boolean | null> {
  const sender = {
    name: 'drill',
    user: plainUsers(plan)[0]!,
    readLevel: 'QUORUM',
    writeLevel: 'QUORUM',
    fallback: null,
  } as const;
  const tokens = { session: null, retry: null, tracePrefix: undefined };
  const requestTo = (kind: 'add' | 'remove'): HttpRequest =>
    requestOf({ kind, film: filmName(plan, 0) }, sender, tokens, plan.list);
  const add = requestTo('add');
  const http = new NodeHttp(plan.gateways, access);
  const send = (request: HttpRequest) => http.request(0, request).catch(() => null);
  try {
    if ((await send(requestTo('remove')))?.status !== 204) return null;
    const response = await send({ ...add, headers: { ...add.headers, 'if-none-match': '*', 'drop-response': '1' } });
    if (response !== null && zoneIn(response.headers['served-by']) !== null)
      return codeIn(response.body) === 'PRECONDITION_FAILED' ? true : null;
    // The failure shows something only if the add reached a gateway.
    return (await send({ method: 'GET', path: add.path, headers: add.headers }))?.status === 200 ? false : null;
  } finally {
    http.close();
  }
}
