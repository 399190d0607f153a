/** One run of a client's request at the coordinator: where its answer goes, and what to stop if nobody waits for it any more. */
import type { Subscriber } from 'rxjs';
import { TriptychError } from '@app/contracts';
import { asStoreError } from '../store-error.js';

export class ClientCall<T> {
  #isCancelled = false;
  #stop: (() => void) | null = null;

  /** @param mayBeApplied an earlier run of this write may have taken effect, so no error may say that it has not */
  constructor(
    private readonly subscriber: Subscriber<T>,
    private readonly mayBeApplied: boolean,
  ) {}

  answer(value: T): void {
    if (this.#isCancelled) return;
    this.subscriber.next(value);
    this.subscriber.complete();
  }

  fail(thrown: unknown): void {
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

  /** Names what stops the step in progress, in place of the step before. It runs at once if the call is already cancelled. */
  onCancel(stop: () => void): void {
    if (this.#isCancelled) stop();
    else this.#stop = stop;
  }

  /** From now on its answer goes nowhere. */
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
