import { defer, isObservable, type Observable, of } from 'rxjs';
import type { CallContext } from '@app/contracts';
import type { ListLimits } from './limits.js';

/** A copy of a list's limits. */
export interface KnownLimits {
  /** At least one. */
  readonly all: readonly ListLimits[];
  /** Set if the record could not be read, so that these are only the process's own limits. */
  readonly isGuess?: true;
  /** Whether the copy is still recent enough to delete by. */
  readonly mayDelete: () => boolean;
}

export interface LimitSource {
  /** Returns the limits at once if they are known. The Observable emits once, and fails only for a write. */
  current(isWrite: boolean, context: CallContext): KnownLimits | Observable<KnownLimits>;
}

/** The limits of a list in a store that no other process shares. */
export function fixedLimits(limits: ListLimits): LimitSource {
  const known = { all: [limits], mayDelete: () => true };
  return { current: () => known };
}

export const currentLimits = (source: LimitSource, context: CallContext): Observable<KnownLimits> =>
  defer(() => {
    const limits = source.current(false, context);
    return isObservable(limits) ? limits : of(limits);
  });
