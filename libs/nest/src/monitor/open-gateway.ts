/** Keeps a new gateway without access control from serving before it knows that nobody else requires tokens. */
import type { Logger } from 'pino';
import { accessRecordIn, type ClusterAgent } from '@app/cluster-agent';
import { TriptychError } from '@app/contracts';
import { openGatewayError, whoRequiresTokens } from '@app/host';
import { waitUntil } from '@app/runtime';
import type { Readiness } from '../health/readiness.js';

export interface OpenGateway {
  readonly readiness: Pick<Readiness, 'waitFor' | 'unavailableReason' | 'unconfirmedAccess'>;
  readonly log: Logger;
}

/** Exit code 2 tells a supervisor that a restart does not help. */
function exit(log: Logger, reason: string, code = 2): never {
  log.fatal({ reason }, 'this process cannot serve requests');
  process.stderr.write(`${reason}\n`);
  process.exit(code);
}

/** Decides once the store is available, because until then a store node in this process may not have the cluster's state. */
export async function confirmWithAgent({ readiness, log }: OpenGateway, agent: ClusterAgent, signal: AbortSignal): Promise<void> {
  const checking = new TriptychError('GATEWAY_STARTING', 'this gateway is checking whether the cluster requires tokens');
  readiness.unconfirmedAccess = checking;
  const isKnown = async (): Promise<boolean> => readiness.unavailableReason() === checking && (await agent.readLatest());
  if (!(await waitUntil(isKnown, { intervalMs: 100, signal, onAbort: () => false }))) return;
  if (accessRecordIn(agent.state).TRIPTYCH_AUTH_KEYS !== undefined)
    exit(log, "this gateway has learned of the cluster's access control, which it applies when it is started again", 1);
  const others = whoRequiresTokens(agent);
  if (others !== null) exit(log, openGatewayError(others).message);
  agent.noteRun(true);
  readiness.unconfirmedAccess = null;
}

/** A gateway without an agent learns of the others only from the store. Returns the function to call with those that require tokens. */
export function confirmWithStore({ readiness, log }: OpenGateway): (guarded: readonly string[]) => void {
  const check = { isOver: false };
  readiness.waitFor(check);
  return (guarded) => {
    const remedy = 'Set TRIPTYCH_AUTH_KEYS, TRIPTYCH_AUTH_ISSUER and TRIPTYCH_AUTH_AUDIENCE';
    if (guarded.length > 0) exit(log, openGatewayError(guarded.slice(0, 3).join(', '), remedy).message);
    check.isOver = true;
  };
}
