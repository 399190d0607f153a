/** Opens the admin port of a process, with remote access if the process has an agent. */
import type { IncomingMessage } from 'node:http';
import type { TLSSocket } from 'node:tls';
import {
  type AdminListener,
  type AdminPorts,
  type AdminRoute,
  adminServer,
  type AuditedCall,
  type AuditEntry,
  type Caller,
  listenAdmin,
  openApiRoute,
  TOKEN_CALLER,
} from '@app/admin-api';
import { TriptychError } from '@app/contracts';
import { systemClock } from '@app/time';
import { peerKeyOf } from './admin-client.js';
import type { AgentLog } from './agent-options.js';
import type { ClusterAgent } from './cluster-agent.js';
import { isRemoved } from './principals.js';
import { accessRoutes } from './routes/access-routes.js';
import { applicationRoutes } from './routes/application-routes.js';
import { rivalRoute } from './routes/claim-routes.js';
import { auditNoteRoute, auditRoute, clusterRoutes, FORWARDED_FOR } from './routes/cluster-routes.js';
import { enrollRoute } from './routes/enroll-route.js';
import { invitationRoutes } from './routes/invitation-routes.js';
import { operatorRoutes } from './routes/operator-routes.js';
import { regionTrustRoutes } from './routes/region-routes.js';
import { replicaRoutes } from './routes/replica-routes.js';
import { rotationRoutes } from './routes/rotation-routes.js';
import { entriesRoute, syncRoutes } from './routes/sync-routes.js';
import { workerRoute } from './routes/worker-route.js';
import { StoreAgent } from './store-agent.js';
import { openTunnel } from './tunnel.js';

export interface AdminOptions extends Pick<AdminPorts, 'token' | 'random' | 'unknownCallReason'> {
  readonly port: number;
  readonly agent: ClusterAgent | null;
  readonly log: AdminPorts['log'] & AgentLog;
}

/** Calls from operators count as activity. Calls from other processes do not, so the process can still become idle. */
const POLLING_ROLES: readonly Caller['role'][] = ['store', 'gateway', 'application', 'region'];

/** Returns the routes that the agent of a store node adds. */
export function storeAgentRoutes(agent: StoreAgent): AdminRoute[] {
  return [
    ...clusterRoutes(agent),
    ...invitationRoutes(agent),
    ...operatorRoutes(agent),
    ...accessRoutes(agent),
    ...applicationRoutes(agent),
    ...replicaRoutes(agent),
    ...rotationRoutes(agent),
    ...regionTrustRoutes(agent),
    auditRoute(agent),
    auditNoteRoute(),
    enrollRoute(agent),
    workerRoute(agent),
    ...syncRoutes(agent),
  ];
}

/** @throws the system's error if the port is unavailable */
export async function serveAdmin(own: readonly AdminRoute[], { port, agent, ...ports }: AdminOptions): Promise<AdminListener> {
  const isStore = agent instanceof StoreAgent;
  const routes: AdminRoute[] = [...own, openApiRoute(() => routes)];
  if (agent !== null) routes.push(entriesRoute(agent), rivalRoute(agent), ...(isStore ? storeAgentRoutes(agent) : []));
  const audit = (call: AuditedCall): void => {
    const entry = auditEntryOf(call, agent?.options.name ?? '', Date.now());
    ports.log.info({ by: entry.by, call: entry.call, body: entry.body, outcome: entry.outcome }, 'admin call');
    // Skip forwarded calls, because the forwarding store node records them. Skip calls by read-only operators, who could
    // otherwise push older entries out of the audit log.
    if (!call.caller.isForwarded && call.caller.role !== 'read-only') agent?.record(entry);
  };
  const onCall = ({ role }: Caller): void => {
    if (!POLLING_ROLES.includes(role)) (agent?.clock ?? systemClock).activity?.note();
  };
  if (agent === null) return listenAdmin(adminServer(routes, { ...ports, audit, onCall }), port, null);

  const callerOfRequest = ({ socket, headers }: IncomingMessage): Caller =>
    callerOf(agent, peerKeyOf(socket as TLSSocket), headers[FORWARDED_FOR], socket.remoteAddress);
  const server = adminServer(routes, { ...ports, audit, onCall, callerOf: callerOfRequest });
  if (isStore) server.server.on('connect', (request, socket, head) => openTunnel(agent, request.url ?? '', socket, head));
  const isKnown = (socket: TLSSocket): boolean => agent.callerWith(peerKeyOf(socket)).role !== 'anonymous';
  const { listenHost: host, sockets } = agent.options;
  const failed = ({ message }: Error): void =>
    ports.log.warn(
      { reason: message },
      'cannot create a Unix socket; the processes of this host must reach its advertised address',
    );
  const listener = await listenAdmin(server, port, {
    ...{ ...agent.credential, host, isKnown },
    listenLocally: (bound, accept) => sockets?.listen(bound, accept, failed),
  });
  agent.replica?.listensOn(listener.port);
  return listener;
}

/**
 * Identifies the caller that has presented `key`.
 * @param forwarded the header FORWARDED_FOR
 * @throws TriptychError if the caller or this process has been removed
 */
export function callerOf(agent: ClusterAgent, key: string, forwarded: unknown, remoteAddress: string | undefined): Caller {
  // A removed node no longer receives revocations, so it cannot authenticate callers safely.
  if (agent.isRemoved)
    throw new TriptychError('SERVICE_UNREACHABLE', `${agent.options.name} was removed from the cluster`, { reason: 'removed' });
  if (isRemoved(agent.state, key))
    throw new TriptychError('ACCESS_DENIED', 'this credential has been revoked', { reason: 'revoked' });
  const caller = agent.callerWith(key);
  if (caller.role !== 'store' || typeof forwarded !== 'string')
    return { ...caller, remoteAddress: remoteAddress?.replace(/^::ffff:/, '') };
  return { ...(JSON.parse(forwarded) as Pick<Caller, 'name' | 'role'>), isForwarded: true };
}

const AUDIT_TEXT_MAX = 500;
/** The values of fields with these names are not recorded. */
const SECRET_FIELD = /(?:key|secret|token|password)s?$/i;

/**
 * Turns an admin call into an entry of the audit log.
 * @param via the name of the process that received the call
 */
function auditEntryOf({ caller, method, url, body, outcome }: AuditedCall, via: string, nowMs: number): AuditEntry {
  const json = JSON.stringify(body, (field, value: unknown) => {
    // An operator is authenticated, so the author that the body claims would only mislead.
    if (field === 'by' && caller.role === 'admin' && caller.name !== TOKEN_CALLER.name) return undefined;
    return SECRET_FIELD.test(field) && value !== null ? '***' : value;
  });
  return {
    at: new Date(nowMs).toISOString(),
    by: caller.name,
    via,
    call: `${method} ${url}`.slice(0, AUDIT_TEXT_MAX),
    ...(body !== undefined && { body: json.slice(0, AUDIT_TEXT_MAX) }),
    outcome,
  };
}
