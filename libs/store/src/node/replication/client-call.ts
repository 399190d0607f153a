/** One attempt at a client request on the coordinator. Delivers the response, and stops the current step if cancelled. */
import type { Subscriber } from 'rxjs';
import { InvariantViolation, TriptychError } from '@app/contracts';
import { asStoreError, reportViolation } from '../store-error.js';

export class ClientCall<T> {
  /** A failure while shared state is changing cannot be contained (containment.ts). */
  effect: 'none' | 'changing' | 'complete' = 'none';
  #isCancelled = false;
  #stop: (() => void) | null = null;

  /**
   * @param mayBeApplied whether an earlier attempt at this write may have taken effect. If so, every error must report an unknown
   *   outcome.
   */
  constructor(
    private readonly subscriber: Subscriber<T>,
    private readonly mayBeApplied: boolean,
    private readonly contain: (error: unknown) => TriptychError,
  ) {}

  answer(value: T): void {
    if (this.#isCancelled) return;
    this.subscriber.next(value);
    this.subscriber.complete();
  }

  /** An assertion that failed during a change is passed on unchanged, so that the server stops the node. */
  fail(cause: unknown): void {
    const thrown = this.effect === 'changing' ? cause : this.contain(cause);
    if (thrown instanceof InvariantViolation) {
      if (this.#isCancelled || this.subscriber.closed) return reportViolation(thrown);
      return this.subscriber.error(thrown);
    }
    if (this.#isCancelled) return;
    const error = asStoreError(thrown);
    if (this.effect === 'complete' && error !== cause) return this.subscriber.error(uncertain(error, 'the reply failed'));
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

function uncertain(error: TriptychError, why = 'the membership changed during the write'): TriptychError {
  if (error.applied === 'unknown') return error;
  return new TriptychError('STORE_WRITE_UNCERTAIN', `${why}: ${error.message}`, {}, { cause: error });
}
