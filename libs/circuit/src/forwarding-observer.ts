import { Subscription, type Subscriber } from 'rxjs';

/**
 * Forwards the end of a call to the destination, and then tears the call down. See guarded-circuit.ts for why it extends
 * Subscription. Each subclass calls `destination.add(this)` itself, because a closed destination would unsubscribe it before its
 * fields exist.
 */
export abstract class ForwardingObserver<T> extends Subscription {
  protected abstract readonly destination: Subscriber<T>;

  error(error: unknown): void {
    if (this.closed) return;
    try {
      this.destination.error(error);
    } finally {
      this.unsubscribe();
    }
  }

  complete(): void {
    if (this.closed) return;
    try {
      this.destination.complete();
    } finally {
      this.unsubscribe();
    }
  }
}
