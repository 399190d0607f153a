/**
 * Decides whether a write takes more space. A limit on space rejects only these writes, so that removals can always get below it.
 * A move and an update count, because each stores a version beside the item's cell.
 */
import type { Operation } from '@app/contracts';
import type { Delta } from './delta.js';
import type { RowItems } from './inline-items.js';

/** For a PREPARE. */
export const operationAddsData = ({ kind }: Operation): boolean => kind !== 'remove';

/** For a COMMIT, which need not follow a PREPARE. */
export const deltaAddsData = ({ version }: Delta): boolean => version !== null;

/** For a replica's change of some items from the versions that it has `held`. */
export const changeAddsData = (held: RowItems, changed: RowItems): boolean =>
  [...changed].some(([item, versions]) => versions.some((version) => !held.get(item)?.includes(version)));
