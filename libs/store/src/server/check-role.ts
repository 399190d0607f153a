import { BACKUP_ROLE, PATTERNS, REGION_ROLE, TriptychError } from '@app/contracts';
import type { Peer } from '@app/wire';
import type { SystemRowOf } from '../core/row/system-rows.js';
import { checkRights } from './check-rights.js';

/**
 * Checks that the caller's role may send a message. With TLS, the handshake has verified the role against the caller's
 * certificate.
 * @throws TriptychError ACCESS_DENIED
 */
export function checkRole(pattern: string, { name, role, rights }: Peer, payload: unknown, systemRowOf: SystemRowOf): void {
  if (rights !== undefined) return checkRights(pattern, payload, { rights, replica: name, systemRowOf });
  if (role === REGION_ROLE) {
    if (pattern !== PATTERNS.region) throw denied('Other regions may not send this message.', role);
  } else if (pattern === PATTERNS.region) throw denied('Only other regions may send this message.', role);
  else if (role === BACKUP_ROLE) {
    if (pattern !== PATTERNS.backup && pattern !== PATTERNS.ring)
      throw denied('Backup processes may not send this message.', role);
  } else if (pattern === PATTERNS.backup) {
    // A restore asks whether a backup is this cluster's.
    if (role !== 'gateway' || (payload as { kind?: unknown } | null)?.kind !== 'standing')
      throw denied('Only backup processes may send this message.', role);
  } else if (pattern === PATTERNS.peer && role !== 'store') throw denied('Only store nodes may send this message.', role);
}

const denied = (message: string, role: string): TriptychError =>
  new TriptychError('ACCESS_DENIED', message, { role }, { reasonCode: 'role-not-allowed' });
