/**
 * Erasing a group usually erases its members too, so its policy denies everyone. A former member's device must still learn that
 * its queued changes are erased. Nothing identifies a former member, so any signed-in caller learns the time of that erasure.
 */
import { catchError, map, type MonoTypeOperatorFunction } from 'rxjs';
import { type CallContext, type RowKey, sharedListOf, TriptychError } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { erasedAt, subjectOf } from '@app/privacy';
import { ANYONE, NOBODY } from './caller.js';

/** Adds `erasedAt` to a denial if the row's whole group has been erased. A denial reveals nothing about a user or a single list. */
export const explainErasedGroup = <T>(store: ListStore, row: RowKey, context: CallContext): MonoTypeOperatorFunction<T> =>
  catchError((error: unknown) => {
    const shared = sharedListOf(row);
    const isSignedIn = context.principal !== NOBODY && context.principal !== ANYONE.principal;
    if (!(error instanceof TriptychError) || error.code !== 'ACCESS_DENIED' || shared === null || !isSignedIn) throw error;
    return erasedAt(store, subjectOf({ id: shared.group, isGroup: true }), () => context).pipe(
      map((atMs) => {
        if (atMs === null) throw error;
        throw new TriptychError(error.code, error.message, { ...error.details, erasedAt: new Date(atMs).toISOString() });
      }),
    );
  });
