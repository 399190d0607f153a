/** What every engine does in the same way for a conditional write (`WriteRequest.condition`). */
import { type ConsistencyLevel, TriptychError } from '@app/contracts';
import type { ListStoreRequest } from './list-store.js';

type Levels = Pick<ListStoreRequest, 'level' | 'fallback'>;

const BELOW_QUORUM: ReadonlySet<ConsistencyLevel> = new Set(['ANY', 'ONE', 'TWO', 'SESSION']);

/** Raises the levels of a conditional write to at least QUORUM. */
export function conditionalLevels(asked: Levels): Levels & { readonly level: ConsistencyLevel } {
  const raised = (level: ConsistencyLevel = 'QUORUM'): ConsistencyLevel => (BELOW_QUORUM.has(level) ? 'QUORUM' : level);
  const [level, fallback] = [raised(asked.level), asked.fallback && raised(asked.fallback)];
  return { level, fallback: fallback === level ? undefined : fallback };
}

export const conditionFailed = (item: string): TriptychError =>
  new TriptychError('PRECONDITION_FAILED', `${item} is not as the write expects`, { item });

/**
 * The error for the retry of a conditional write that has not taken effect, and no longer can. It has no detail `item`, which would
 * tell a device that the item was removed in the meantime.
 */
export const conditionalWriteLost = (item: string): TriptychError =>
  new TriptychError('RETRY_TOKEN_INVALID', `the conditional write of ${item} did not take effect: send a new request`);

/** The error for a conditional write that has waited for others until too little time was left. It had no effect. */
export const tooManyContenders = (item: string): TriptychError =>
  new TriptychError('STORE_LINEARIZE_TIMEOUT', `other conditional writes kept ${item} busy for too long`, { item });
