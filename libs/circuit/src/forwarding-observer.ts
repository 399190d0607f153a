import { Subscription, type Subscriber } from 'rxjs';

/**
 * Forwards the end of a call to the destination, and then tears the call down. See guarded-circuit.ts for why this class extends
 * Subscription. Each subclass must call `destination.add(this)` itself. If the base constructor made that call, a closed
 * destination would unsubscribe the observer before the subclass's fields were initialized.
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
