import type { WireContext } from '@app/wire/nest';
import { type CanActivate, type ExecutionContext, Injectable } from '@nestjs/common';
import { checkEarlierCaller } from '../node/membership/activate-overflow.js';
import { StoreNode } from '../node/store-node.js';
import { checkRole } from '../server/check-role.js';

/** Rejects a message with ACCESS_DENIED unless the caller's role may send it. */
@Injectable()
export class RoleGuard implements CanActivate {
  constructor(private readonly node: StoreNode) {}

  canActivate(context: ExecutionContext): boolean {
    const wire = context.switchToRpc().getContext<WireContext>();
    checkRole(wire.getPattern(), wire.peer, context.switchToRpc().getData(), this.node.systemRowOf);
    if (wire.peer.isEarlier) checkEarlierCaller(this.node.members);
    return true;
  }
}
