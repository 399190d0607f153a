import type { Environment } from '@app/environment';
import { StoreNodeModule, type StoreNodeOptions } from '@app/favorites-service';
import { GatewayModule, LOCAL_NODE } from '@app/gateway';
import { RUNNING_NODE } from '@app/store/module';
import type { RunningNode } from '@app/store/server';
import { type DynamicModule, Global, Module } from '@nestjs/common';

/** A gateway and a store node in one application. The gateway calls this node directly. */
@Global()
@Module({
  providers: [{ provide: LOCAL_NODE, inject: [RUNNING_NODE], useFactory: ({ server }: RunningNode) => server }],
  exports: [LOCAL_NODE],
})
export class ServerModule {
  /** @param gateway the variables of the gateway */
  static forRoot(store: StoreNodeOptions, gateway: Environment): DynamicModule {
    return { module: ServerModule, imports: [StoreNodeModule.forRoot(store), GatewayModule.forRoot({ environment: gateway })] };
  }
}
