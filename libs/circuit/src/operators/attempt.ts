/**
 * An attempt is an inner subscription that can end without ending the caller's subscription. It is torn down before the operator
 * is notified, so its permits are released before the next attempt begins. See guarded-circuit.ts for why Attempt extends
 * Subscription.
 */
import { subscribeInContext } from '@app/caller-context';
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

  /** Subscribes to `source$` until `caller` unsubscribes. The listener runs in the async context of this call. */
  begin(source$: Observable<T>, caller: Subscription): void {
    caller.add(this);
    subscribeInContext(source$, this);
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
