/** Puts access control together from its settings. */
import { type AccessPolicy, TriptychError } from '@app/contracts';
import { type GatewayConfiguration, isLoopback } from '@app/environment';
import type { Clock } from '@app/time';
import type { Logger } from 'pino';
import type { Authenticator } from './caller.js';
import { KeyRing } from './key-ring.js';
import { keySource } from './key-sources.js';
import { ownLists } from './policy.js';
import { TokenAuthenticator } from './token-authenticator.js';

export interface AccessControl {
  readonly authenticator: Authenticator;
  readonly accessPolicy: AccessPolicy;
  /** Why no token can be checked now; null if they can. */
  obstacle(): TriptychError | null;
  stop(): void;
}

/** Rejects with an Error of one line if the keys cannot be used. An address that does not answer is tried again instead. */
export async function startAccessControl(
  { keys, userClaim, rolesClaim, ...rules }: NonNullable<GatewayConfiguration['auth']>,
  clock: Clock,
  log: Logger,
): Promise<AccessControl> {
  const keyRing = new KeyRing(keySource(keys, 'TRIPTYCH_AUTH_KEYS'), clock, log);
  await keyRing.start();
  return {
    authenticator: new TokenAuthenticator(keyRing, { ...rules, user: userClaim, roles: rolesClaim }, clock),
    accessPolicy: ownLists,
    obstacle: () => (keyRing.current === null ? noKeys() : null),
    stop: () => keyRing.stop(),
  };
}

/** For a gateway without access control. On loopback only this machine can reach it. */
export function warnOfOpenDoor(host: string, log: Pick<Logger, 'warn'>): void {
  if (isLoopback(host)) return;
  log.warn(
    { host },
    'there is no access control: everyone who can reach this gateway can read and change every list; set TRIPTYCH_AUTH_KEYS',
  );
}

const noKeys = (): TriptychError =>
  new TriptychError('GATEWAY_STARTING', 'this gateway has no keys yet to check tokens with: TRIPTYCH_AUTH_KEYS does not answer');
