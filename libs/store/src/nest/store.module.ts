/**
 * Makes a `StoreNode` injectable in a Nest application. In a wire microservice, the module also handles the client messages that
 * have plain msgpack payloads. A node started by `startNode` handles all messages itself (node-messages.ts).
 */
import { assert, PATTERNS } from '@app/contracts';
import type { WireHandler } from '@app/wire';
import { WireContext } from '@app/wire/nest';
import { Controller, Inject, Module, type DynamicModule } from '@nestjs/common';
import { Ctx, MessagePattern, Payload } from '@nestjs/microservices';
import type { Observable } from 'rxjs';
import { StoreNode } from '../node/store-node.js';
import { handlePlainMessages } from '../server/node-messages.js';

@Controller()
class StoreController {
  readonly #handlers = new Map<string, WireHandler>();

  constructor(@Inject(StoreNode) node: StoreNode) {
    handlePlainMessages({ handle: (pattern, handler) => this.#handlers.set(pattern, handler) }, node);
  }

  @MessagePattern([PATTERNS.prepareAll, PATTERNS.commitAll, PATTERNS.count, PATTERNS.scan, PATTERNS.watch, PATTERNS.ring])
  answer(@Payload() payload: unknown, @Ctx() wire: WireContext): Observable<unknown> {
    const handler = this.#handlers.get(wire.getPattern());
    assert(handler !== undefined, 'every pattern of this controller must have a handler');
    return handler(payload, wire.call, wire.peer, wire.demand);
  }
}

@Module({})
export class StoreModule {
  static forNode(node: StoreNode): DynamicModule {
    return {
      module: StoreModule,
      controllers: [StoreController],
      providers: [{ provide: StoreNode, useValue: node }],
      exports: [StoreNode],
    };
  }
}
