/** Passes the reply of a wire call to the subscriber of a transport port. */
import type { Subscriber } from 'rxjs';
import type { Clock } from '@app/time';
import type { CallSink } from '@app/wire';

export class ReplySink<Reply> implements CallSink {
  /**
   * True during `begin`. A disconnected client fails synchronously, but the ports guarantee that calls settle
   * asynchronously. Errors are therefore deferred while this is true.
   */
  isStarting = true;

  constructor(
    private readonly subscriber: Subscriber<Reply>,
    private readonly clock: Clock,
    private readonly decode: (payload: unknown) => Reply,
  ) {}

  next(payload: unknown): void {
    let reply: Reply;
    try {
      reply = this.decode(payload);
    } catch (error) {
      return this.error(error);
    }
    this.subscriber.next(reply);
  }

  error(error: unknown): void {
    if (this.isStarting) this.subscriber.add(this.clock.after(0, () => this.subscriber.error(error)));
    else this.subscriber.error(error);
  }

  complete(): void {
    this.subscriber.complete();
  }
}
