/** The context of a call in a Nest handler: `@Ctx() wire: WireContext`. */
import type { CallContext } from '@app/contracts';
import { BaseRpcContext } from '@nestjs/microservices';
import type { Demand } from '../credit.js';
import type { Peer } from '../handshake.js';

export class WireContext extends BaseRpcContext<[CallContext, Peer, Demand, string]> {
  /** The caller's deadline, trace id, priority and principal. */
  get call(): CallContext {
    return this.args[0];
  }

  get peer(): Peer {
    return this.args[1];
  }

  /** Lets a stream emit only as fast as the caller consumes (see credit.ts). */
  get demand(): Demand {
    return this.args[2];
  }

  getPattern(): string {
    return this.args[3];
  }
}
