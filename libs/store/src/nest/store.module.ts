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
import { ConfigurableModuleBuilder, Module } from '@nestjs/common';
import { StoreNode } from '../node/store-node.js';
import { type CreatedNode, createNode, type StartNodeOptions } from '../server/create-node.js';
import { NodeMessages } from '../server/node-messages.js';
import { StoreTransport } from './store-transport.js';
import { StoreController } from './store.controller.js';
import { RUNNING_NODE } from './tokens.js';

const OPTIONS = Symbol('OPTIONS');

const { ConfigurableModuleClass } = new ConfigurableModuleBuilder<StartNodeOptions>({ optionsInjectionToken: OPTIONS })
  .setClassMethodName('forRoot')
  .build();

@Module({
  controllers: [StoreController],
  providers: [
    { provide: RUNNING_NODE, inject: [OPTIONS], useFactory: createNode },
    { provide: StoreNode, inject: [RUNNING_NODE], useFactory: ({ node }: CreatedNode) => node },
    { provide: NodeMessages, inject: [RUNNING_NODE], useFactory: ({ messages }: CreatedNode) => messages },
    StoreTransport,
  ],
  exports: [RUNNING_NODE, StoreNode, StoreTransport],
})
export class StoreModule extends ConfigurableModuleClass {}
