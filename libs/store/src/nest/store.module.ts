/**
 * Runs a store node as a Nest microservice. `forRoot` and `forRootAsync` take the options of `startNode`.
 *
 *     const app = await NestFactory.createMicroservice<AsyncMicroserviceOptions>(StoreModule.forRoot(options), {
 *       inject: [StoreTransport],
 *       useFactory: (strategy: StoreTransport) => ({ strategy }),
 *     });
 *     await app.listen();
 *
 * A hybrid application passes the same object to `connectMicroservice`. The transport depends on the node, so it cannot listen
 * before the storage is open. Closing the application drains the node, and then closes the storage.
 */
import { ConfigurableModuleBuilder, type DynamicModule, Module } from '@nestjs/common';
import { ServedBackups } from '../adapters/served-backups.js';
import { StoreNode } from '../node/store-node.js';
import { type CreatedNode, createNode, type StartNodeOptions } from '../server/create-node.js';
import { BackupController } from './backup.controller.js';
import { StoreTransport } from './store-transport.js';
import { StoreController } from './store.controller.js';
import { RUNNING_NODE } from './tokens.js';

const OPTIONS = Symbol('OPTIONS');

const { ConfigurableModuleClass } = new ConfigurableModuleBuilder<StartNodeOptions>({ optionsInjectionToken: OPTIONS })
  .setClassMethodName('forRoot')
  .setExtras({}, (definition) => ({
    ...definition,
    controllers: [BackupController],
    providers: [
      ...(definition.providers ?? []),
      { provide: RUNNING_NODE, inject: [OPTIONS], useFactory: createNode },
      { provide: StoreNode, inject: [RUNNING_NODE], useFactory: ({ node }: CreatedNode) => node },
      { provide: ServedBackups, inject: [RUNNING_NODE], useFactory: ({ backups }: CreatedNode) => backups },
      StoreTransport,
    ],
    exports: [RUNNING_NODE, StoreNode, StoreTransport],
  }))
  .build();

@Module({ controllers: [StoreController] })
export class StoreModule extends ConfigurableModuleClass {
  /** Provides a node that the caller starts and stops, and serves `StoreController` on the application's own `WireTransport`. */
  static forNode(node: StoreNode): DynamicModule {
    return { module: StoreModule, providers: [{ provide: StoreNode, useValue: node }], exports: [StoreNode] };
  }
}
