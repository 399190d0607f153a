import type { AdminRoute } from '@app/admin-api';
import type { ProcessMonitor } from '@app/metrics';
import type { GatewayPorts } from '../gateway-ports.js';
import type { Admission } from '../http/admission.js';
import type { Drain } from '../http/drain.js';
import type { RequestCounters } from './request-counters.js';

export function adminState(
  { gatewayId, release, zone, obstacle, storeState, tlsState, settings }: GatewayPorts,
  drain: Drain,
  counters: RequestCounters,
  admission: Admission,
  monitor?: Pick<ProcessMonitor, 'status'>,
): AdminRoute {
  return {
    method: 'GET',
    path: 'state',
    description:
      'Returns the state of the gateway. The response includes `release`, `problems` (conditions that need an ' +
      'operator), `handshakeFailures`, `tls` (null if TLS is off; otherwise includes `validUntil`, `failure` and ' +
      '`unprotectedConnections`), `settingsVersion`, `requests`, `latencies`, `admission` (the concurrency limit, ' +
      'queues and rejections) and `store.circuits`. With Cassandra, it also includes `store.warning` and ' +
      '`store.commitLogSync`.',
    handle: () => ({
      gateway: gatewayId,
      release,
      zone,
      tls: tlsState?.() ?? null,
      draining: drain.begun,
      /** Null until the settings have been read. */
      settingsVersion: settings.version,
      obstacle: obstacle()?.code ?? null,
      ...monitor?.status(),
      requests: counters.counts(),
      latencies: counters.latencies(),
      admission: admission.state(),
      store: storeState(),
    }),
  };
}
