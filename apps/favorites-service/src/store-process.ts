/**
 * A store node with the film tables, its admin port and its storage watch. This module does not read the environment, handle
 * signals or exit the process, so tests can run it in-process.
 */
import { ADMIN_HOST, adminServer, faultRoutes, loopDelayRoute, type InjectableFaults } from '@app/admin-api';
import { ConnectionLog } from '@app/logging';
import { serveMetrics } from '@app/metrics';
import type { StoreConfiguration } from '@app/environment';
import { assert, FILM_TABLES, InvariantViolation, type Tracing } from '@app/contracts';
import type { Recovery, StorageEngine } from '@app/store';
import { freeBytesIn } from '@app/store/adapters';
import { startNode } from '@app/store/server';
import { type Clock, systemClock, systemRandom } from '@app/time';
import { LinkFaults, type TlsNetwork, type WireReport } from '@app/wire';
import type { Logger } from 'pino';
import { adminState } from './admin/admin-state.js';
import { markRoutes } from './admin/mark-route.js';
import { memberRoutes } from './admin/member-routes.js';
import { possibleLossRoute } from './admin/possible-loss-route.js';
import { rowRoutes } from './admin/row-route.js';
import { storeMetrics } from './admin/store-metrics.js';
import { storeMonitor } from './health/store-monitor.js';
import { watchStorage } from './storage-watch.js';

export interface StoreProcessPorts {
  readonly configuration: StoreConfiguration;
  /** The running release. Defaults to null, for tests that run the sources. */
  readonly release?: string | null;
  /** The open storage. The process closes it in `stop`, or if the start fails. */
  readonly opened: { readonly engine: StorageEngine; readonly recovery: Recovery };
  readonly adminToken: string;
  /** Defaults to the system clock. */
  readonly clock?: Clock;
  /** Defaults to unencrypted TCP. */
  readonly network?: TlsNetwork | null;
  /** The clock and the disk, if they support fault injection. */
  readonly injectable?: Omit<InjectableFaults, 'links'>;
  readonly tracing?: Tracing | null;
  readonly log: Logger;
  /** Called on a fatal error. It must exit the process immediately. */
  readonly die: (why: string, error?: unknown) => void;
}

export interface StoreProcess {
  readonly ports: { readonly wire: number; readonly admin: number };
  /** Waits up to `graceMs` for calls in flight, then closes everything. Resolves when the storage is closed. */
  stop(graceMs: number): Promise<void>;
}

/** Resolves once the node is serving. Rejects with the system error if it cannot listen on one of its ports. */
export async function startStoreProcess({
  configuration,
  release = null,
  opened,
  adminToken,
  clock = systemClock,
  network = null,
  injectable,
  tracing = null,
  log,
  die,
}: StoreProcessPorts): Promise<StoreProcess> {
  const { nodeId: node, wirePort: port, dataDirectory: directory, durability, adminPort } = configuration;
  const links = configuration.faults ? new LinkFaults() : null;
  const connections = new ConnectionLog(log, systemClock);
  const running = await startNode({
    ...configuration,
    ...(release !== null && { release }),
    node,
    port,
    directory,
    tables: FILM_TABLES.map((table) => (table.name === 'favorites' ? { ...table, durability } : table)),
    opened,
    clock,
    ...(network !== null && { network }),
    ...(tracing !== null && { tracing }),
    faults: links ?? undefined,
    onConnection: connections.outgoing,
    report: (report) => {
      logReport(log, report);
      connections.incoming(report);
      // A node with a broken invariant could replicate corrupt state.
      if (report.kind === 'handler-failed' && report.error instanceof InvariantViolation)
        die('an invariant is broken', report.error);
    },
  });
  const monitor = storeMonitor({ running, zone: configuration.zone, network, connections, log, clock: systemClock });
  const faults = faultRoutes(links && { links, ...injectable }, log, systemClock);
  const routes = [
    adminState(configuration, release, running, network, monitor),
    ...rowRoutes(running.node),
    ...memberRoutes(running.node),
    possibleLossRoute(running.node),
    ...markRoutes(running),
    loopDelayRoute(),
    ...faults,
  ];
  const admin = adminServer(routes, { token: adminToken, random: systemRandom, log });
  const unwatch = watchStorage({ engine: opened.engine, directory, isFull: () => injectable?.disk?.isFull === true, log, die });
  const figures = {
    names: { role: 'store', node, zone: configuration.zone, clusterId: configuration.clusterId, release },
    running,
    freeBytes: () => freeBytesIn(directory),
    tls: () => network?.state() ?? null,
    status: () => monitor.status(),
  };
  const endMetrics =
    configuration.metrics === undefined
      ? () => {}
      : serveMetrics(configuration.metrics, {
          metrics: () => storeMetrics(figures),
          obstacle: () => monitor.notReadyReason(),
          log,
        });
  const stop = async (graceMs: number): Promise<void> => {
    unwatch();
    monitor.stop();
    await running.drain(graceMs);
    endMetrics();
    await admin.close();
    await running.stop();
    await tracing?.stop();
  };
  try {
    await admin.listen({ host: ADMIN_HOST, port: adminPort });
  } catch (error) {
    await stop(0);
    throw error;
  }
  const address = admin.server.address();
  assert(typeof address === 'object' && address !== null, 'the admin server listens on a port');
  return { ports: { wire: running.address.port, admin: address.port }, stop };
}

function logReport(log: Logger, report: WireReport): void {
  if (report.kind === 'handler-failed') {
    log.error({ err: report.error, pattern: report.pattern, traceId: report.traceId, peer: report.peer.name }, 'handler failed');
  } else {
    const { name, release } = report.peer;
    log.debug({ code: report.error.code, why: report.error.message, peer: name, release }, report.kind);
  }
}
