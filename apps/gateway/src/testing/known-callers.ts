/** An authenticator that trusts the header, as in `Authorization: ann` or `Authorization: recommender service`. */
import { type Principal, TriptychError } from '@app/contracts';
import type { Authenticator, Caller } from '@app/nest/access/caller';
import { ownLists } from '@app/nest/access/policy';
import type { TestGatewayOptions } from './test-gateway.js';

export function knownCallers(expiresAtMs = Infinity): Required<Pick<TestGatewayOptions, 'authenticator' | 'accessPolicy'>> {
  const callerIn = (authorization: string): Caller => {
    const [name = '', kind = 'device'] = authorization.split(' ');
    return { principal: { kind: kind as Principal['kind'], name }, expiresAtMs };
  };
  const authenticator: Authenticator = {
    identify(authorization) {
      if (!authorization) throw new TriptychError('AUTHENTICATION_REQUIRED', 'who are you?');
      return callerIn(authorization);
    },
    recall: (authorization) => (authorization ? callerIn(authorization) : null),
  };
  return { authenticator, accessPolicy: ownLists };
}
