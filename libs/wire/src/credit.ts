/**
 * Credit-based flow control: a server sends only as many values as the client has granted, and the client grants more as it
 * consumes them. TCP's backpressure would block every other call on the connection, and would start only once all buffers were
 * full.
 *
 * Observables have no backpressure of their own, so:
 * - A value counts as consumed when `next` returns. A client that processes values asynchronously passes a `CreditWindow` and
 *   reports consumption itself.
 * - A handler can pace itself with `Demand`, or emit freely. Values beyond the credit are queued, up to a limit.
 */
import { assert } from '@app/contracts';
import { Observable } from 'rxjs';

/** Client-side flow control for one subscription. */
export class CreditWindow {
  #grant: ((count: number) => void) | null = null;

  /** @param size maximum number of values in flight, 1 to 65535 */
  constructor(readonly size: number) {
    assert(size >= 1 && size <= 0xffff, 'a credit window must be 1 to 65535 values');
  }

  /** Reports that values were consumed, which lets the server send that many more. */
  taken(count = 1): void {
    this.#grant?.(count);
  }

  /** The session calls this to supply the function that sends credit to the server. */
  bind(grant: (count: number) => void): void {
    this.#grant = grant;
  }
}

/** Server-side flow control: how much the caller is ready to receive. */
export interface Demand {
  /** Number of values that can be sent now without being queued. */
  readonly credit: number;
  /** Runs `task` once when more credit arrives, never synchronously. A later task replaces an earlier one. */
  whenCredit(task: () => void): void;
}

/** Emits the values of `source` only as fast as the caller consumes them. Unsubscribing closes the iterator. */
export function drawnBy<T>(demand: Demand, source: Iterable<T>): Observable<T> {
  return new Observable((subscriber) => {
    const iterator = source[Symbol.iterator]();
    const draw = () => {
      try {
        while (demand.credit > 0 && !subscriber.closed) {
          const step = iterator.next();
          if (step.done === true) return subscriber.complete();
          subscriber.next(step.value);
        }
      } catch (error) {
        return subscriber.error(error);
      }
      if (!subscriber.closed) demand.whenCredit(draw);
    };
    draw();
    return () => void iterator.return?.();
  });
}
