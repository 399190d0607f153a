/**
 * In release 0.2.0 and earlier, `triptych migrate` does not copy declared lists, so its cutover would lose them. Later releases
 * mark the first step of a cutover, which holds writes. A gateway with declared lists does not confirm that step without the
 * mark. The command then releases the writes and fails, before any gateway has switched stores.
 *
 * Rejecting the switch itself would be unsafe, because the gateways without declared lists would still switch stores.
 */
import type { LiveSettings } from '@app/settings';

/** The mark is the `reason` of the settings change, which older gateways ignore. Gateways match this text, so never reword it. */
export const CUTOVER_MARK = 'cutover, including declared lists';

const HOLDS_WRITES = 'migration.holds-writes';

/** Returns whether writes are currently held by a change without the mark. */
export function isUnmarkedCutover(changes: LiveSettings['changes']): boolean {
  const latest = changes.findLast(({ set }) => HOLDS_WRITES in set);
  return latest?.set[HOLDS_WRITES] === 'on' && latest.reason !== CUTOVER_MARK;
}
