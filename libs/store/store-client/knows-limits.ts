import { TriptychError } from '@app/contracts';

export const limitsUnsupported = (): TriptychError =>
  new TriptychError('STORE_TABLE_UNKNOWN', 'a store node does not support lists with limits: upgrade it');

/** Rejects the reply of a node that ignored `refreshAtMs` or `forLimits`. Its dates could make an item expire early. */
export function requireLimits<Reply extends object>(reply: Reply): Reply {
  if (!('knowsLimits' in reply && reply.knowsLimits === true)) throw limitsUnsupported();
  return reply;
}
