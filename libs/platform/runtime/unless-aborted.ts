import { fromEvent, lastValueFrom, type Observable, takeUntil } from 'rxjs';

/** Settles like `work`, but rejects with the signal's reason as soon as it is aborted. This does not cancel `work`. */
export function unlessAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const leave = (): void => reject(signal.reason as Error);
    if (signal.aborted) leave();
    signal.addEventListener('abort', leave, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', leave));
  });
}

/** Returns the last value of `work$`, or null if it has none or `signal` is aborted. Aborting unsubscribes. */
export async function lastUnlessAborted<T>(work$: Observable<T>, signal: AbortSignal): Promise<T | null> {
  if (signal.aborted) return null;
  const last = await lastValueFrom(work$.pipe(takeUntil(fromEvent(signal, 'abort'))), { defaultValue: null });
  return signal.aborted ? null : last;
}
