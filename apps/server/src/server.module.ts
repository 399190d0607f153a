import { CLUSTER_AGENT, type ClusterAgent, GatewayAgent, type StoreAgent } from '@app/cluster-agent';
import type { Environment } from '@app/environment';
import { StoreNodeModule, type StoreNodeOptions } from '@app/favorites-service';
import { createGateway, EndpointFilesModule, GatewayModule, LOCAL_NODE, ProcessModule } from '@app/gateway';
import { RUNNING_NODE, StoreTransport } from '@app/store/module';
import type { RunningNode } from '@app/store/server';
import { type DynamicModule, Global, Module } from '@nestjs/common';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';

/** A gateway and a store node in one application. The gateway calls this node directly. */
@Global()
@Module({
  providers: [{ provide: LOCAL_NODE, inject: [RUNNING_NODE], useFactory: ({ server }: RunningNode) => server }],
  exports: [LOCAL_NODE],
})
class ServerModule {
  /** @param gateway the variables of the gateway */
  static forRoot(store: StoreNodeOptions, gateway: Environment): DynamicModule {
    return { module: ServerModule, imports: [StoreNodeModule.forRoot(store), GatewayModule.forRoot({ environment: gateway })] };
  }
}

/** Creates the hybrid application, and opens the store node's storage. Neither role is listening yet. */
export async function createServerApplication(store: StoreNodeOptions, gateway: Environment): Promise<NestFastifyApplication> {
  const endpoints = await EndpointFilesModule.load(gateway);
  const app = await createGateway(ProcessModule.around(ServerModule.forRoot(store, gateway), ...endpoints));
  app.connectMicroservice({ strategy: app.get(StoreTransport) });
  const gatewayAgent = app.get<ClusterAgent | null>(CLUSTER_AGENT.gateway);
  const storeAgent = app.get<StoreAgent | null>(CLUSTER_AGENT.store);
  if (gatewayAgent instanceof GatewayAgent && storeAgent !== null) gatewayAgent.follow(storeAgent);
  return app;
}
