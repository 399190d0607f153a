/**
 * Restarts in-flight client operations when the epoch changes. An operation counts votes against the replica sets of one epoch,
 * so votes cannot carry over to the next. A restarted COMMIT sends the same bytes again.
 */
import { Observable, type Subscriber, type Unsubscribable } from 'rxjs';
import { type InFlightEntry, InFlightList } from '@app/time';
import { ClientCall } from '../replication/client-call.js';
import type { Containment } from '../containment.js';

interface Restartable {
  beginAnew(): void;
}

export class EpochOperations {
  readonly #running = new InFlightList<Restartable>();

  constructor(private readonly contain: Containment['contain']) {}

  /**
   * Returns a cold Observable that runs the operation. Unsubscribing cancels it.
   * @param begin starts the operation; called again with a new call in each new epoch
   */
  run<T>(begin: (call: ClientCall<T>) => void, isCommit = false): Observable<T> {
    return new Observable<T>((subscriber) => {
      const operation = new Operation(this.#running, subscriber, begin, isCommit, this.contain);
      subscriber.add(operation);
      operation.call.attempt(begin);
    });
  }

  get isIdle(): boolean {
    return this.#running.oldest === undefined;
  }

  epochChanged(): void {
    for (const operation of this.#running.values()) operation.beginAnew();
  }
}

class Operation<T> implements Restartable, Unsubscribable {
  call: ClientCall<T>;
  readonly #entry: InFlightEntry<Restartable>;

  constructor(
    private readonly running: InFlightList<Restartable>,
    private readonly subscriber: Subscriber<T>,
    private readonly begin: (call: ClientCall<T>) => void,
    private readonly isCommit: boolean,
    private readonly contain: Containment['contain'],
  ) {
    this.call = new ClientCall(subscriber, false, contain);
    this.#entry = running.add(this);
  }

  beginAnew(): void {
    // Restarting another operation may have ended this one.
    if (!this.#entry.isListed) return;
    this.call.cancel();
    this.call = new ClientCall(this.subscriber, this.isCommit, this.contain);
    this.call.attempt(this.begin);
  }

  unsubscribe(): void {
    this.running.remove(this.#entry);
    this.call.cancel();
  }
}
