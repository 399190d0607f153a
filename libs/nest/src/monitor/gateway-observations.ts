/** Derives a gateway's log events from the state of its components, with one function per subject. */
import type { ConnectionLog } from '@app/logging';
import type { Observation, ProcessProblem } from '@app/metrics';
import type { CircuitStatistics } from '@app/circuit';
import type { ListStoreState } from '@app/store-client';
import type { RouteCounter } from '../admin/request-counters.js';
import type { GatewayAdmissionState } from '../http/admission.js';

export interface GatewaySnapshot {
  /** Cassandra has no epoch. */
  readonly store: Pick<ListStoreState, 'nodes' | 'circuits'> & Partial<Pick<ListStoreState, 'epoch'>>;
  readonly connections: ConnectionLog['connections'];
  readonly serviceCircuits: readonly CircuitStatistics[];
  readonly admission: Pick<GatewayAdmissionState, 'limit' | 'lines' | 'refusedLate' | 'streams'>;
  readonly routes: readonly RouteCounter[];
}

export function gatewayObservations(gateway: GatewaySnapshot): Observation[] {
  return [peers, membership, circuits, overload, rateLimits].flatMap((observe) => observe(gateway));
}

/**
 * Covers store nodes, seeds and hosted services. Cassandra nodes have no wire connection, so their state comes from
 * `store.nodes`.
 */
function peers({ store, connections }: GatewaySnapshot): Observation[] {
  const others = store.nodes
    .filter(({ node }) => !connections.has(node))
    .map(({ node: peer, address, connection }) => ({
      peer,
      address,
      downReason: connection === 'down' ? 'No connection.' : null,
    }));
  return [...connections.values(), ...others].map(({ peer, address, downReason: reason }): Observation => {
    const subject = `peer ${peer}`;
    if (reason === null) return { subject, state: 'up', isNormal: true, level: 'info', message: 'peer is up', fields: { peer } };
    return { subject, state: 'down', level: 'warn', message: 'peer is down', fields: { peer, address, reason } };
  });
}

function membership({ store: { epoch, nodes } }: GatewaySnapshot): Observation[] {
  if (nodes.length === 0) return [];
  const members = nodes.map(({ node }) => node).sort();
  const state = `${epoch} ${members.join()}`;
  return [{ subject: 'membership', state, level: 'info', message: 'membership changed', fields: { epoch, members } }];
}

/** A half-open circuit is reported as open. Otherwise, every probe of a dead dependency would be logged. */
function circuits({ store, serviceCircuits }: GatewaySnapshot): Observation[] {
  return [...store.circuits, ...serviceCircuits].map(({ circuit, state, window }): Observation => {
    const subject = `circuit ${circuit}`;
    if (state === 'closed') {
      return { subject, state, isNormal: true, level: 'info', message: 'circuit closed', fields: { circuit } };
    }
    const reason = `of the last ${window.calls} calls, ${window.failures} failed and ${window.slowCalls} were slow`;
    return { subject, state: 'open', level: 'warn', message: 'circuit opened', fields: { circuit, reason } };
  });
}

/** A circuit stays half-open while nobody calls it, so only one with recent calls shows that its service is failing. */
export const serviceProblems = (circuits: readonly CircuitStatistics[]): ProcessProblem[] =>
  circuits
    .filter(({ state, window }) => state !== 'closed' && window.failures + window.slowCalls > 0)
    .map(({ circuit }) => ({
      kind: 'service',
      detail: `calls to the service ${circuit} fail or are slow, so its circuit is open`,
    }));

const OVERLOAD_REASONS: Readonly<Record<string, string>> = {
  'line-full': 'the admission queue is full',
  waited: 'the request waited too long in the admission queue',
  deadline: 'the deadline of the request would pass in the admission queue',
  late: 'the event loop is lagging',
  streams: 'too many event streams are open',
};

/**
 * Reports rejections from the counters. Admission control and rate limits send precomputed responses, which bypass RejectionLog.
 */
function overload({ admission: { limit, lines, refusedLate, streams } }: GatewaySnapshot): Observation[] {
  const counts = [
    ...Object.entries(lines).flatMap(([priority, line]) =>
      Object.entries(line.refused).map(([why, total]) => ({ priority, why, total })),
    ),
    ...Object.entries(refusedLate).map(([priority, total]) => ({ priority, why: 'late', total })),
    { priority: 'read', why: 'streams', total: streams.refused },
  ];
  return counts.map(({ priority, why, total }) => {
    const fields = { code: 'GATEWAY_OVERLOADED', status: 503, priority, reason: OVERLOAD_REASONS[why] ?? why, limit };
    return { subject: `overload ${priority} ${why}`, total, level: 'warn', message: 'request rejected', fields };
  });
}

function rateLimits({ routes }: GatewaySnapshot): Observation[] {
  const total = routes.reduce((sum, { byStatus }) => sum + (byStatus.get(429)?.count ?? 0), 0);
  const fields = { code: 'TOO_MANY_REQUESTS', status: 429, reason: 'a user or an address has exceeded its rate limit' };
  return [{ subject: 'rate limits', total, level: 'info', message: 'request rejected', fields }];
}
