/** One attempt at a client request on the coordinator. Delivers the response, and stops the current step if cancelled. */
import type { Subscriber } from 'rxjs';
import { InvariantViolation, TriptychError } from '@app/contracts';
import { asStoreError, reportViolation } from '../store-error.js';

export class ClientCall<T> {
  #isCancelled = false;
  #stop: (() => void) | null = null;

  /**
   * @param mayBeApplied whether an earlier attempt at this write may have taken effect. If so, every error must report an unknown
   *   outcome.
   */
  constructor(
    private readonly subscriber: Subscriber<T>,
    private readonly mayBeApplied: boolean,
  ) {}

  answer(value: T): void {
    if (this.#isCancelled) return;
    this.subscriber.next(value);
    this.subscriber.complete();
  }

  /** A failed assertion is passed on unchanged, so that the server stops the node. */
  fail(thrown: unknown): void {
    if (thrown instanceof InvariantViolation) {
      if (this.#isCancelled || this.subscriber.closed) return reportViolation(thrown);
      return this.subscriber.error(thrown);
    }
    if (this.#isCancelled) return;
    const error = asStoreError(thrown);
    this.subscriber.error(this.mayBeApplied ? uncertain(error) : error);
  }

  /** Fails the call if `step` throws. */
  attempt(step: (call: this) => void): void {
    try {
      step(this);
    } catch (error) {
      this.fail(error);
    }
  }

  /**
   * Sets the function that stops the current step, and discards the previous function. If the call is already cancelled, `stop`
   * runs immediately.
   */
  onCancel(stop: () => void): void {
    if (this.#isCancelled) stop();
    else this.#stop = stop;
  }

  /** Stops the current step and discards any later response. */
  cancel(): void {
    this.#isCancelled = true;
    this.#stop?.();
    this.#stop = null;
  }
}

function uncertain(error: TriptychError): TriptychError {
  if (error.applied === 'unknown') return error;
  return new TriptychError(
    'STORE_WRITE_UNCERTAIN',
    `the membership changed during the write: ${error.message}`,
    {},
    { cause: error },
  );
}
