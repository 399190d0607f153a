import { type CallHandler, type ExecutionContext, Inject, Injectable, type NestInterceptor } from '@nestjs/common';
import type { Observable } from 'rxjs';
import { withDeadline } from '@app/circuit';
import type { Cancel, Clock } from '@app/time';
import { CLOCK } from '../tokens.js';
import { contextIn } from './request-contexts.js';

/** Cancels a request's work at its deadline, and fails the request with DEADLINE_EXCEEDED. */
@Injectable()
export class DeadlineInterceptor implements NestInterceptor {
  readonly #clock: Clock;

  constructor(@Inject(CLOCK) clock: Clock) {
    // The services have the same deadline. They must time out first, so that a page can still respond without their data, and a
    // write can still return its retry token.
    this.#clock = runningLast(clock);
  }

  intercept(execution: ExecutionContext, next: CallHandler): Observable<unknown> {
    return next.handle().pipe(withDeadline(this.#clock, contextIn(execution).deadlineMs));
  }
}

/** Wraps a clock so that its tasks run after all other tasks that are due at the same time. */
function runningLast(clock: Clock): Clock {
  return {
    wallMs: () => clock.wallMs(),
    monotonicMs: () => clock.monotonicMs(),
    after(delayMs, task): Cancel {
      let cancel = clock.after(delayMs, () => (cancel = clock.after(0, task)));
      return () => cancel();
    },
  };
}
