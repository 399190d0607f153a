import type { OnApplicationShutdown } from '@nestjs/common';
import { TriptychError } from '@app/contracts';
import { type GatewayConfiguration, isLoopback } from '@app/environment';
import type { ProcessProblem } from '@app/metrics';
import type { Clock } from '@app/time';
import type { Logger } from 'pino';
import type { Authenticator } from './caller.js';
import { KeyRing } from './key-ring.js';
import { keySource } from './key-sources.js';
import { TokenAuthenticator } from './token-authenticator.js';

export abstract class AccessControl {
  /** Undefined if access control is off. */
  abstract readonly authenticator: Authenticator | undefined;
  /** True in an existing application, which authenticates its callers itself. */
  declare readonly isExternal?: true;
  /** Returns the reason why tokens cannot be verified at the moment, or null. */
  abstract unavailableReason(): TriptychError | null;
  /** @internal */
  problems?(): ProcessProblem[];
}

/** Whether this is a gateway without access control, which has no users. */
export const isOpen = ({ authenticator, isExternal }: AccessControl): boolean => authenticator === undefined && !isExternal;

/** Rejects with a one-line Error if the keys are unusable. An unreachable key URL is retried in the background instead. */
export async function startAccessControl(
  { auth, host, agent }: Pick<GatewayConfiguration, 'auth' | 'host'> & { readonly agent?: { readonly directory: string } },
  clock: Clock,
  log: Logger,
): Promise<AccessControl & Partial<OnApplicationShutdown>> {
  if (auth === null) {
    warnOfOpenDoor(host, log);
    return { authenticator: undefined, unavailableReason: () => null };
  }
  const { keys, userClaim, rolesClaim, profilesClaim, ...rules } = auth;
  const keyRing = new KeyRing(keySource(keys, 'TRIPTYCH_AUTH_KEYS', agent?.directory), clock, log);
  await keyRing.start();
  return {
    authenticator: new TokenAuthenticator(
      keyRing,
      { ...rules, user: userClaim, roles: rolesClaim, profiles: profilesClaim },
      clock,
    ),
    unavailableReason: () => (keyRing.current === null ? noKeys() : null),
    problems() {
      const detail = keyRing.problem();
      return detail === null ? [] : [{ kind: 'signing-keys', detail }];
    },
    onApplicationShutdown: () => keyRing.stop(),
  };
}

/** Warns that access control is off, unless the gateway listens only on loopback. */
export function warnOfOpenDoor(host: string, log: Pick<Logger, 'warn'>): void {
  if (isLoopback(host)) return;
  log.warn(
    { host },
    'there is no access control: anyone who can reach this gateway can read and change every list; set TRIPTYCH_AUTH_KEYS',
  );
}

const noKeys = (): TriptychError =>
  new TriptychError('GATEWAY_STARTING', 'this gateway cannot verify tokens yet: TRIPTYCH_AUTH_KEYS is unreachable');
