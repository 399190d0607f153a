/**
 * A store node with the stored tables and system rows, its health checks and its admin port. The module does not read the
 * environment, handle signals or exit the process, so it can share a process with other modules. Connect `StoreTransport` as
 * main.ts does.
 *
 * Start: open the storage, warm up, listen for wire messages, and then open the metrics and admin ports.
 * Shutdown: stop the health checks, drain, close the admin and metrics ports, and then close the storage.
 */
import { agentOptionsOf, CLUSTER_AGENT, type ClusterAgent, openAgent } from '@app/cluster-agent';
import { Ballast } from '@app/files';
import { requireUnlocked } from '@app/store/adapters';
import { ConfigurableModuleBuilder, type FactoryProvider, Global, Module } from '@nestjs/common';
import { AdminModule } from './admin/admin.module.js';
import { HealthModule } from './health/health.module.js';
import { NodeModule } from './node/node.module.js';
import { STORE_NODE_OPTIONS, type StoreNodeOptions } from './store-node-options.js';

const { ConfigurableModuleClass } = new ConfigurableModuleBuilder<StoreNodeOptions>({ optionsInjectionToken: STORE_NODE_OPTIONS })
  .setClassMethodName('forRoot')
  .build();

const AGENT: FactoryProvider<ClusterAgent | null> = {
  provide: CLUSTER_AGENT.store,
  inject: [STORE_NODE_OPTIONS],
  useFactory({ configuration, adminToken, log }: StoreNodeOptions) {
    const options = agentOptionsOf(configuration, adminToken);
    if (options === null) return null;
    // The agent would take a second start in one directory for a copy, and report two directories.
    requireUnlocked(configuration.dataDirectory);
    new Ballast(configuration.dataDirectory).releaseIfFull();
    return openAgent(options, log);
  },
};

@Global()
@Module({
  imports: [NodeModule, HealthModule, AdminModule],
  providers: [AGENT],
  exports: [STORE_NODE_OPTIONS, CLUSTER_AGENT.store, NodeModule],
})
export class StoreNodeModule extends ConfigurableModuleClass {}
