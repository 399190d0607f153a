import type { AddressInfo } from 'node:net';
import { ADMIN_HOST, adminServer, faultRoutes, loopDelayRoute } from '@app/admin-api';
import { RUNNING_NODE, StoreTransport } from '@app/store/module';
import type { RunningNode } from '@app/store/server';
import { systemClock, systemRandom } from '@app/time';
import { Inject, Injectable, type OnApplicationShutdown } from '@nestjs/common';
import type { FastifyInstance } from 'fastify';
import { HealthService } from '../health/health.service.js';
import { NodeFaults } from '../node/node-faults.js';
import { NodeNetwork } from '../node/node-network.js';
import { STORE_NODE_OPTIONS, type StoreNodeOptions } from '../store-node-options.js';
import { adminState } from './admin-state.js';
import { markRoutes } from './mark-route.js';
import { memberRoutes } from './member-routes.js';
import { possibleLossRoute } from './possible-loss-route.js';
import { rowRoutes } from './row-route.js';

/** Serves the admin API. The node does not start if the port is unavailable. */
@Injectable()
export class AdminPort implements OnApplicationShutdown {
  #server: FastifyInstance | undefined;
  /** The bound port, available once the application is listening. */
  port: number;

  constructor(
    @Inject(STORE_NODE_OPTIONS) private readonly options: StoreNodeOptions,
    @Inject(RUNNING_NODE) private readonly running: RunningNode,
    private readonly network: NodeNetwork,
    private readonly faults: NodeFaults,
    private readonly health: HealthService,
    transport: StoreTransport,
  ) {
    transport.onListening(() => this.#listen());
  }

  async onApplicationShutdown(): Promise<void> {
    await this.#server?.close().catch((error: unknown) => this.options.die('shutdown failed', error));
  }

  async #listen(): Promise<void> {
    const { running, options } = this;
    const { configuration, release, adminToken, log } = options;
    const routes = [
      adminState(configuration, release, running, this.network.tls, this.health),
      ...rowRoutes(running.node),
      ...memberRoutes(running.node),
      possibleLossRoute(running.node),
      ...markRoutes(running),
      loopDelayRoute(),
      ...faultRoutes(this.faults.injectable, log, systemClock),
    ];
    this.#server = adminServer(routes, { token: adminToken, random: systemRandom, log });
    await this.#server.listen({ host: ADMIN_HOST, port: configuration.adminPort });
    this.port = (this.#server.server.address() as AddressInfo).port;
  }
}
