import { TriptychError } from '@app/contracts';

/** Returns a TriptychError unchanged, and wraps any other error as the cause of a STORE_FAILED error. */
export const asStoreError = (error: unknown): TriptychError =>
  error instanceof TriptychError
    ? error
    : new TriptychError('STORE_FAILED', 'internal error in the store node', {}, { cause: error });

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
