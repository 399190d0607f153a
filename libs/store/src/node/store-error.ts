import { throwError } from 'rxjs';
import { InvariantViolation, TriptychError } from '@app/contracts';

/** A failed assertion stops the node, unless it is contained (containment.ts). Call this first wherever any error is tolerated. */
export function rethrowViolation(error: unknown): void {
  if (error instanceof InvariantViolation) throw error;
}

/** Raises a failed assertion as an uncaught error. Use this where no subscriber is left, because RxJS would discard a throw. */
export function reportViolation(error: unknown): void {
  if (error instanceof InvariantViolation) throwError(() => error).subscribe();
}

/**
 * Returns a TriptychError unchanged, and wraps any other error as the cause of a STORE_FAILED error.
 * @throws InvariantViolation if the error is one
 */
export function asStoreError(error: unknown): TriptychError {
  if (error instanceof TriptychError) return error;
  rethrowViolation(error);
  return new TriptychError('STORE_FAILED', 'internal error in the store node', {}, { cause: error });
}

/** Runs a task and returns the TriptychError that it throws, or undefined on success. Rethrows any other error. */
export function failureOf(task: () => void): TriptychError | undefined {
  try {
    task();
    return undefined;
  } catch (error) {
    if (error instanceof TriptychError) return error;
    throw error;
  }
}

/** The error for a write that must not wait while `StorageEngine.isFull`. */
export const diskFull = (): TriptychError => new TriptychError('STORE_FAILED', 'the disk is full');

/** The cause can be the hint itself, such as its size, so the error does not count against the node. */
export const hintRejected = (): TriptychError =>
  new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no room to store the write as a hint', { needed: 1, alive: 0 });
