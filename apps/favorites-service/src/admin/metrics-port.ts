import { CLUSTER_AGENT, removedProcessesIn, type StoreAgent } from '@app/cluster-agent';
import { serveRoleMetrics } from '@app/metrics';
import { respondTo, workerChannel } from '@app/runtime';
import { freeBytesIn } from '@app/store/adapters';
import { RUNNING_NODE, StoreTransport } from '@app/store/module';
import type { CreatedNode } from '@app/store/server';
import { Inject, Injectable, type OnApplicationShutdown } from '@nestjs/common';
import { HealthService } from '../health/health.service.js';
import { NodeNetwork } from '../node/node-network.js';
import { STORE_NODE_OPTIONS, type StoreNodeOptions } from '../store-node-options.js';
import { storeMetrics } from './store-metrics.js';

/** Serves the metrics and health checks, if a port is configured for them. */
@Injectable()
export class MetricsPort implements OnApplicationShutdown {
  #close: (() => void) | undefined;

  constructor(
    @Inject(STORE_NODE_OPTIONS) private readonly options: StoreNodeOptions,
    @Inject(RUNNING_NODE) private readonly running: CreatedNode,
    @Inject(CLUSTER_AGENT.store) private readonly agent: StoreAgent | null,
    private readonly network: NodeNetwork,
    private readonly health: HealthService,
    transport: StoreTransport,
  ) {
    const { configuration, log } = options;
    const { metrics: address } = configuration;
    if (address === undefined) return;
    transport.onListening(() => {
      const close = serveRoleMetrics('store', address, {
        metrics: () => this.#metrics(),
        notReadyReason: () => health.notReadyReason(),
        podNotReadyReason: () => health.podNotReadyReason(),
        log,
      });
      const channel = workerChannel();
      const cancel = channel && respondTo(channel, 'store members', () => this.#memberNames());
      this.#close = () => {
        cancel?.();
        close();
      };
    });
  }

  onApplicationShutdown(): void {
    this.#close?.();
  }

  #memberNames(): string {
    const { members = [], next } = this.running.node.members.membership ?? {};
    return JSON.stringify([...members, ...(next ?? [])].map(({ node }) => node));
  }

  #metrics(): string {
    const { configuration, release } = this.options;
    const { nodeId: node, zone, clusterId, dataDirectory } = configuration;
    return storeMetrics({
      names: { role: 'store', node, zone, clusterId, release },
      running: this.running,
      freeBytes: () => freeBytesIn(dataDirectory),
      tls: () => this.network.tls?.state() ?? null,
      status: () => this.health.status(),
      removed: this.agent === null ? [] : removedProcessesIn(this.agent.state),
    });
  }
}
