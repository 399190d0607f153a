import { ADMIN_API, type AdminRoute, adminRoute, type Current, type GatewayState } from '@app/admin-api';
import type { FollowerLag } from '@app/contracts';
import type { ProcessMonitor } from '@app/metrics';
import type { LiveSettings } from '@app/settings';
import { systemClock } from '@app/time';
import type { Readiness } from '../health/readiness.js';
import type { Admission } from '../http/admission.js';
import type { Drain } from '../http/drain.js';
import type { ClusterConnection } from '../store/cluster-connection.js';
import type { ProcessName } from '../tokens.js';
import type { RequestCounters } from './request-counters.js';
import { declaredLimitsOf } from '../lists/list-limits.js';

export interface GatewayParts {
  readonly process: ProcessName;
  /** `NAME@VERSION`, or null for the built-in gateway. */
  readonly application: string | null;
  readonly isEmbedded: boolean;
  readonly isOpen: boolean;
  readonly isOpenByChoice: boolean;
  readonly connection: Pick<ClusterConnection, 'state' | 'tlsState'> &
    Partial<Pick<ClusterConnection, 'cache' | 'usesCassandra'>>;
  readonly settings: LiveSettings;
  readonly readiness: Readiness;
  readonly drain: Drain;
  readonly counters: RequestCounters;
  readonly admission: Admission;
  readonly monitor: Pick<ProcessMonitor, 'status'>;
  readonly followers: () => readonly FollowerLag[];
}

export function adminState({
  process,
  application,
  isEmbedded,
  isOpen,
  isOpenByChoice,
  connection,
  settings,
  readiness,
  drain,
  counters,
  admission,
  monitor,
  followers,
}: GatewayParts): AdminRoute {
  return adminRoute(ADMIN_API.gatewayState, {
    description:
      'Returns the state of the gateway. The response includes `release`, `problems` (conditions that need an ' +
      'operator), `handshakeFailures`, `tls` (null if TLS is off; otherwise includes `validUntil`, `failure` and ' +
      '`unprotectedConnections`), `settingsVersion`, `drained`, `requests`, ' +
      '`clientRequests` (a count without health checks), `latencies`, `admission` (the concurrency limit, ' +
      'queues and rejections), `cache` (null without cache nodes; otherwise the lookups and nodes of each zone) and ' +
      '`store.circuits`. With Cassandra, it also includes `store.warning` and ' +
      '`store.commitLogSync`. `application` is the `NAME@VERSION` of your own program, and `isEmbedded` is true for an ' +
      'existing application, which does not serve the REST API. `isOpen` is true for a gateway without access control.',
    handle: (): Current<GatewayState> => ({
      gateway: process.name,
      release: process.release,
      application,
      isEmbedded,
      isOpen,
      isOpenByChoice,
      declaredLimits: declaredLimitsOf(connection),
      usesCassandra: connection.usesCassandra ?? false,
      zone: process.zone,
      tls: connection.tlsState(),
      draining: drain.announced,
      drained: settings.current.isDrained,
      settingsVersion: settings.version,
      obstacle: readiness.unavailableReason()?.code ?? null,
      ...monitor.status(),
      wallMs: systemClock.wallMs(),
      startedAtMs: performance.timeOrigin,
      requests: counters.counts(),
      clientRequests: counters.clientRequests,
      latencies: counters.latencies(),
      admission: admission.state(),
      followers: followers(),
      cache: connection.cache?.hasNodes ? connection.cache.state() : null,
      store: connection.state(),
    }),
  });
}
