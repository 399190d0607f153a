/** Keeps a new gateway without access control from serving before it knows that nobody else requires tokens. */
import type { Logger } from 'pino';
import { lastValueFrom, type Observable } from 'rxjs';
import { accessRecordIn, type ClusterAgent } from '@app/cluster-agent';
import { type Item, TriptychError } from '@app/contracts';
import { openGatewayError, THE_CLUSTER, whoRequiresTokens } from '@app/host';
import { waitUntil } from '@app/runtime';
import type { Readiness } from '../health/readiness.js';
import { guardedIn, recordIn, whoRequiresTokensIn } from './gateway-records.js';

export interface OpenGateway {
  readonly readiness: Pick<Readiness, 'unavailableReason' | 'unconfirmedAccess'>;
  readonly log: Logger;
}

export const checkingAccess = (): TriptychError =>
  new TriptychError('GATEWAY_STARTING', 'this gateway is checking whether the cluster requires tokens');

/** Exit code 2 tells a supervisor that a restart does not help. */
function exit(log: Logger, reason: string, code = 2): never {
  log.fatal({ reason }, 'this process cannot serve requests');
  process.stderr.write(`${reason}\n`);
  process.exit(code);
}

/**
 * Decides once the store is available, because until then a store node in this process may not have the cluster's state.
 * @param records$ reads the gateways' records, which also show the gateways that have no agent
 */
export async function confirmWithAgent(
  { readiness, log }: OpenGateway,
  agent: ClusterAgent,
  records$: Observable<readonly Item[]>,
  signal: AbortSignal,
): Promise<void> {
  const checking = (readiness.unconfirmedAccess = checkingAccess());
  const read = async (): Promise<readonly Item[] | false> =>
    readiness.unavailableReason() === checking && (await agent.readLatest()) && lastValueFrom(records$).catch(() => false);
  const records = await waitUntil(read, { intervalMs: 100, signal, onAbort: () => null });
  if (records === null) return;
  // The next start reads the record from the disk.
  await agent.state.saved();
  const { TRIPTYCH_AUTH_KEYS: keys, TRIPTYCH_AUTH: mode } = accessRecordIn(agent.state);
  if (keys !== undefined)
    exit(log, "this gateway has learned of the cluster's access control, which it applies when it is started again", 1);
  const known = new Set(agent.processes().map(({ name }) => name));
  const others = whoRequiresTokens(agent) ?? (mode === 'off' ? null : guardedIn(records.filter(({ item }) => !known.has(item))));
  if (others !== null) exit(log, openGatewayError(others).message);
  agent.noteRun(true);
  readiness.unconfirmedAccess = null;
}

/**
 * A gateway without an agent learns of the others only from the store. Returns the function to call with their records, before this gateway
 * writes its own. If it last ran without access control, only the cluster's record stops it.
 */
export function confirmWithStore({ readiness, log }: OpenGateway, name: string): (records: readonly Item[]) => void {
  readiness.unconfirmedAccess = checkingAccess();
  return (records) => {
    const hasRunOpen = records.some((one) => one.item === name && !recordIn(one)?.requiresTokens);
    const others = whoRequiresTokensIn(records);
    const remedy = 'Set TRIPTYCH_AUTH_KEYS, TRIPTYCH_AUTH_ISSUER and TRIPTYCH_AUTH_AUDIENCE';
    if (others === THE_CLUSTER || (others !== null && !hasRunOpen)) exit(log, openGatewayError(others, remedy).message);
    readiness.unconfirmedAccess = null;
  };
}
