import { from, isObservable, type Observable, of } from 'rxjs';

/**
 * Converts the result of a method to an Observable. The result may be an Observable, a Promise or a plain value. Only a Promise
 * resumes outside of virtual time.
 */
export function observableOf(result: unknown): Observable<unknown> {
  if (isObservable(result)) return result;
  const { then } = Object(result) as { readonly then?: unknown };
  return typeof then === 'function' ? from(result as PromiseLike<unknown>) : of(result);
}
