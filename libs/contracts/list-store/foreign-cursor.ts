/**
 * Each engine has its own position format, and a device can keep a cursor beyond the end of a migration. A position from the other
 * engine would sort before or after the whole list, so paging could return an empty page and silently skip items.
 */
import { type ListRequest, TriptychError } from '@app/contracts';

/** Matches the positions of each engine. */
export const POSITIONS = { triptych: /^[H-T]/, cassandra: /^[h-t]/ } as const;

/** Returns CURSOR_INVALID if the request has a position of the engine `other`, and otherwise null. */
export function foreignCursorError({ after, before, anchor }: ListRequest, other: keyof typeof POSITIONS): TriptychError | null {
  const isForeign = (place: ListRequest['after']): boolean => place !== undefined && POSITIONS[other].test(place.position);
  if ((after ?? before ?? anchor) === undefined || ![after, before, anchor].some(isForeign)) return null;
  return new TriptychError('CURSOR_INVALID', 'the cursor was issued before a migration; start again without a cursor');
}
