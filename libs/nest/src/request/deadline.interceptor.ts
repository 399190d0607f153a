import { type CallHandler, type ExecutionContext, Inject, Injectable, type NestInterceptor } from '@nestjs/common';
import type { Observable } from 'rxjs';
import { withDeadline } from '@app/circuit';
import type { CallContext } from '@app/contracts';
import type { Cancel, Clock } from '@app/time';
import { CLOCK } from '../tokens.js';
import { contextIn } from './request-contexts.js';

/** Cancels a request's work at its deadline, and fails the request with DEADLINE_EXCEEDED. */
@Injectable()
export class DeadlineInterceptor implements NestInterceptor {
  constructor(@Inject(CLOCK) private readonly clock: Clock) {}

  intercept(execution: ExecutionContext, next: CallHandler): Observable<unknown> {
    const context = contextIn(execution);
    return next.handle().pipe(withDeadline(runningLast(this.clock, context), context.deadlineMs));
  }
}

/**
 * Wraps a clock so that its tasks run after the request's deadline, which an upload postpones, and after all other tasks that are due
 * then. The services must time out first, so that a page can respond without their data, and a write can return its retry token.
 */
function runningLast(clock: Clock, context: CallContext): Clock {
  return {
    wallMs: () => clock.wallMs(),
    monotonicMs: () => clock.monotonicMs(),
    after(delayMs, task): Cancel {
      const due = (): void => {
        const leftMs = context.deadlineMs - clock.monotonicMs();
        cancel = leftMs >= 1 ? clock.after(leftMs, due) : clock.after(0, task);
      };
      let cancel = clock.after(delayMs, due);
      return () => cancel();
    },
  };
}
