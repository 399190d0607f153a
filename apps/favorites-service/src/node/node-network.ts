import path from 'node:path';
import { CLUSTER_AGENT, type StoreAgent } from '@app/cluster-agent';
import { isLoopback } from '@app/environment';
import { ConnectionLog } from '@app/logging';
import { systemClock } from '@app/time';
import {
  type ConnectionEvent,
  tcpNetwork,
  tlsNetwork,
  type TlsNetwork,
  type WireNetwork,
  type WireReport,
  withLocalSockets,
} from '@app/wire';
import { Inject, Injectable } from '@nestjs/common';
import { BlackHoles } from '../health/black-holes.js';
import { STORE_NODE_OPTIONS, type StoreNodeOptions } from '../store-node-options.js';
import { isFatal } from '@app/store/server';

/** Loads the node's certificates, and logs the events of its connections. */
@Injectable()
export class NodeNetwork {
  /** Null if TLS is off. */
  readonly tls: TlsNetwork | null;
  /** The network for connections within this cluster. */
  readonly wire: WireNetwork;
  readonly connections: ConnectionLog;
  /** Null without an agent, and on loopback. */
  readonly blackHoles: BlackHoles | null;
  readonly #regions = new Map<string, TlsNetwork>();

  constructor(
    @Inject(STORE_NODE_OPTIONS) private readonly options: StoreNodeOptions,
    @Inject(CLUSTER_AGENT.store) private readonly agent: StoreAgent | null,
  ) {
    const { tls } = options.configuration;
    this.tls = tls === undefined ? null : tlsNetwork({ ...tls, clock: systemClock });
    this.wire = withLocalSockets(this.tls ?? tcpNetwork(), agent?.options.sockets);
    agent?.tlsChanges$.subscribe(() => [this.tls, ...this.#regions.values()].forEach((network) => network?.reload()));
    this.connections = new ConnectionLog(options.log, systemClock);
    this.blackHoles = agent === null || isLoopback(agent.options.address.host) ? null : new BlackHoles(agent, systemClock);
  }

  onOutgoing(event: ConnectionEvent): void {
    this.connections.outgoing(event);
    if (event.kind !== 'up' || this.agent === null) return;
    // The workers of a host share its links, so only the first workers probe each other.
    const { state, options } = this.agent;
    const isHost = (name: string): boolean => {
      const process = state.get(`process/${name}`);
      return process !== undefined && process.workerOf === undefined;
    };
    if (isHost(options.name) && isHost(event.peer)) this.blackHoles?.suspect(event.peer);
  }

  /**
   * Returns the network for connections to a linked cluster, with the certificate that this cluster has issued. TLS must be on.
   * @throws Error if the certificates cannot be read
   */
  tlsTo(clusterId: string): TlsNetwork {
    const { mode, directory } = this.options.configuration.tls!;
    const network = tlsNetwork({ mode, directory: path.join(directory, 'regions', clusterId), clock: systemClock });
    this.#regions.set(clusterId, network);
    return network;
  }

  report(report: WireReport): void {
    const { log, die } = this.options;
    const { name: peer, release } = report.peer;
    if (report.kind === 'handler-failed') {
      log.error({ err: report.error, pattern: report.pattern, traceId: report.traceId, peer }, 'handler failed');
    } else {
      log.debug({ code: report.error.code, why: report.error.message, peer, release }, report.kind);
    }
    this.connections.incoming(report);
    if (isFatal(report)) die('an invariant is broken', report.error);
  }
}
