/**
 * A client activates data format 11 before each write to an overflow row of erasure records. 0.4.0 does not read those rows, so it
 * would restore an erased user, or accept a write that the erasure forbids. No process of that release may therefore remain:
 *
 * - A node does not offer the format while such a process is connected to it, and denies its calls once the format is active.
 * - Every linked region must have the format too, because the record reaches its backups and its gateways.
 */
import { Observable } from 'rxjs';
import { TriptychError } from '@app/contracts';
import { OVERFLOW_FEATURE } from '../../core/membership/features.js';
import type { RegionLinks } from '../regions/region-links.js';
import { activateFeatures } from './activate-features.js';
import type { ClusterMembers } from './cluster-members.js';

const AGREEMENT_TIMEOUT_MS = 5_000;

/** @param obstacle what the activation is waiting for */
export const overflowNotActive = (obstacle: string): TriptychError =>
  new TriptychError(
    'STORE_TABLE_UNKNOWN',
    `further erasure records need ${OVERFLOW_FEATURE}, which is not active yet (${obstacle}): start every store node, ` +
      'upgrade every store node, gateway and application of 0.4.0, and try again',
    {},
    { reasonCode: 'table-not-active' },
  );

/** Emits once every region has activated the format. Fails with STORE_TABLE_UNKNOWN until then. */
export function activateOverflow(members: ClusterMembers, links: RegionLinks, by: string, atMs: number): Observable<object> {
  return new Observable((subscriber) => {
    const finish = (): void => {
      // Each region activates the format when it learns that this one has.
      const behind = links.all.find(({ ring }) => ring?.features?.includes(OVERFLOW_FEATURE) !== true);
      if (behind !== undefined) return subscriber.error(overflowNotActive(`waiting for the region ${behind.name}`));
      subscriber.next({});
      subscriber.complete();
    };
    if (members.membership?.features?.includes(OVERFLOW_FEATURE) === true) return finish();
    // Asking these members again would take longer than the caller waits.
    const lacking = members.lacking(OVERFLOW_FEATURE);
    if (lacking.length > 0) throw overflowNotActive(`waiting for ${lacking.join(', ')} or their clients`);
    activateFeatures(members, [OVERFLOW_FEATURE], { by, atMs, timeoutMs: AGREEMENT_TIMEOUT_MS }, (answer) =>
      answer.ok ? finish() : subscriber.error(overflowNotActive(answer.reason)),
    );
  });
}

/** For a caller that runs 0.4.0. @throws TriptychError ACCESS_DENIED once the format is active */
export function checkEarlierCaller({ membership }: Pick<ClusterMembers, 'membership'>): void {
  if (membership?.features?.includes(OVERFLOW_FEATURE) === true)
    throw new TriptychError('ACCESS_DENIED', `The cluster uses ${OVERFLOW_FEATURE}, which 0.4.0 lacks. Upgrade this process.`);
}
