/**
 * One subscription that an operator makes for a caller, whose end need not be the caller's. It is torn down before the operator hears of
 * its end, so permits are returned before anything new begins. Extends Subscriber for the reason given in guarded-circuit.ts.
 */
import { Subscription, type Observable, type Observer } from 'rxjs';

export interface AttemptListener<T> {
  onValue(value: T, attempt: Attempt<T>): void;
  onError(error: unknown, attempt: Attempt<T>): void;
  onComplete(attempt: Attempt<T>): void;
}

export class Attempt<T> extends Subscription implements Observer<T> {
  constructor(private readonly listener: AttemptListener<T>) {
    super();
  }

  /** Subscribes to `source$`; torn down when `caller` unsubscribes. */
  begin(source$: Observable<T>, caller: Subscription): void {
    caller.add(this);
    source$.subscribe(this);
  }

  next(value: T): void {
    if (this.closed) return;
    this.listener.onValue(value, this);
  }

  error(error: unknown): void {
    if (this.closed) return;
    try {
      this.unsubscribe();
    } finally {
      this.listener.onError(error, this);
    }
  }

  complete(): void {
    if (this.closed) return;
    try {
      this.unsubscribe();
    } finally {
      this.listener.onComplete(this);
    }
  }
}
