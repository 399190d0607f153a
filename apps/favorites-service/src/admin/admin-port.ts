import { type AdminListener, faultRoutes, keysRoute, loopDelayRoute, type ProcessKeys } from '@app/admin-api';
import { CLUSTER_AGENT, currentSecrets, keySourcesOf, serveAdmin, type StoreAgent } from '@app/cluster-agent';
import { RUNNING_NODE, StoreTransport } from '@app/store/module';
import type { CreatedNode } from '@app/store/server';
import { systemClock, systemRandom } from '@app/time';
import type { TlsNetwork } from '@app/wire';
import { Inject, Injectable, type OnApplicationShutdown } from '@nestjs/common';
import { BackupProcess } from '../backup/backup-process.js';
import { restoreRoutes } from '../backup/restore-routes.js';
import { scheduleRoutes } from '../backup/schedule-routes.js';
import { SharedHistories } from '../backup/shared-histories.js';
import { HealthService } from '../health/health.service.js';
import { NodeFaults } from '../node/node-faults.js';
import { NodeNetwork } from '../node/node-network.js';
import { STORE_NODE_OPTIONS, type StoreNodeOptions } from '../store-node-options.js';
import { adminState } from './admin-state.js';
import { memberRoutes } from './member-routes.js';
import { possibleLossRoute } from './possible-loss-route.js';
import { regionRoutes } from './region-routes.js';
import { ResizeBlocker } from './resize-blocker.js';
import { rowRoutes } from './row-route.js';

/** Serves the admin API. The node does not start if the port is unavailable. */
@Injectable()
export class AdminPort implements OnApplicationShutdown {
  #server: AdminListener | undefined;
  /** The bound port, available once the application is listening. */
  port: number;

  constructor(
    @Inject(STORE_NODE_OPTIONS) private readonly options: StoreNodeOptions,
    @Inject(RUNNING_NODE) private readonly running: CreatedNode,
    @Inject(CLUSTER_AGENT.store) private readonly agent: StoreAgent | null,
    private readonly network: NodeNetwork,
    private readonly faults: NodeFaults,
    private readonly health: HealthService,
    private readonly backups: BackupProcess,
    private readonly histories: SharedHistories,
    transport: StoreTransport,
  ) {
    transport.onListening(() => this.#listen());
  }

  async onApplicationShutdown(): Promise<void> {
    await this.#server?.close().catch((error: unknown) => this.options.die('shutdown failed', error));
  }

  async #listen(): Promise<void> {
    const { running, options, agent } = this;
    const { configuration, release, adminToken, log } = options;
    const resize = new ResizeBlocker(running.node);
    const routes = [
      adminState(configuration, release, running, this.network, this.health, resize, this.faults.injectable?.clock),
      ...rowRoutes(running.node),
      ...memberRoutes(running.node, configuration.region, resize, () => agent?.state.get('restore')?.state === 'running'),
      ...regionRoutes(running.node, configuration.tls?.mode === 'required'),
      possibleLossRoute(running.node),
      keysRoute(() => reloadKeys(agent, configuration.secretFile, this.network.tls)),
      ...(agent === null ? [] : [...scheduleRoutes(agent, this.backups, this.histories), ...restoreRoutes(agent)]),
      loopDelayRoute(),
      ...faultRoutes(this.faults.injectable, log, systemClock),
    ];
    const port = configuration.adminPort;
    this.#server = await serveAdmin(routes, { port, agent, token: adminToken, random: systemRandom, log });
    this.port = this.#server.port;
  }
}

/**
 * Rereads the secrets and the certificates, and describes them. A missing secret file is not an error, because a store node does
 * not sign tokens.
 */
function reloadKeys(agent: StoreAgent | null, secretFile: string, network: TlsNetwork | null): ProcessKeys {
  network?.reload();
  const keys = { ...keySourcesOf(agent), tls: network?.state() ?? null };
  try {
    return { tokenKeyIds: currentSecrets(agent, secretFile).map(({ id }) => id), ...keys };
  } catch {
    return { tokenKeyIds: null, ...keys };
  }
}
