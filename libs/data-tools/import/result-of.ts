import type { Observable } from 'rxjs';
import { lastUnlessAborted } from '@app/runtime';

/**
 * Returns the last value of `work$`. Aborting unsubscribes, which stops any further writes.
 * @throws the error of `work$`; the abort reason of the signal
 */
export async function resultOf<T>(work$: Observable<T>, signal: AbortSignal): Promise<T> {
  const result = await lastUnlessAborted(work$, signal);
  signal.throwIfAborted();
  return result!;
}
