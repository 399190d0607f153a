/** Drives the `Call` state machine with the HTTP and clock ports. */
import type { Attempt, Call } from './call.js';
import type { Cancel, ClientClock, HttpPort, HttpRequest, HttpResult } from './ports.js';
import type { Verdict } from './verdict.js';

export interface CallHooks {
  /** Called before each attempt, so that every attempt carries the latest tokens. */
  request(attempt: Attempt): HttpRequest;
  /** Called when an attempt has a result. */
  answered?(attempt: Attempt, result: HttpResult, verdict: Verdict): void;
  /** Called when an attempt times out and another gateway is tried. The attempt remains in flight unless its state is `over`. */
  late?(attempt: Attempt): void;
  /** Called for each attempt that is still in flight when the call ends. */
  abandoned?(attempt: Attempt): void;
  /** Called once; synchronously only if the deadline has already passed. Read the outcome from the `Call`. */
  ended(): void;
}

/** @returns a function that aborts the call without calling `ended`; a write may still take effect */
export function runCall(call: Call, http: HttpPort, clock: ClientClock, hooks: CallHooks): Cancel {
  const waiting = new Map<Attempt, Cancel>();
  let isOver = false;
  let cancelTimer: Cancel = () => {};

  const stop = (): void => {
    isOver = true;
    cancelTimer();
    const open = new Map(waiting);
    // Clear before calling the hooks, which may call `stop` again.
    waiting.clear();
    open.forEach((cancel, attempt) => {
      cancel();
      if (hooks.abandoned) hooks.abandoned(attempt);
    });
  };
  const noteLate = (attempt: Attempt): void => {
    if (attempt.state === 'over') {
      waiting.get(attempt)!();
      waiting.delete(attempt);
    }
    if (hooks.late) hooks.late(attempt);
  };
  const send = (attempt: Attempt): void => {
    const take = (result: HttpResult): void => {
      waiting.delete(attempt);
      const verdict = call.answered(attempt, result, clock.monotonicMs());
      if (hooks.answered) hooks.answered(attempt, result, verdict);
      proceed();
    };
    waiting.set(attempt, http.send(attempt.gateway, hooks.request(attempt), take));
  };
  const proceed = (): void => {
    cancelTimer();
    while (!isOver) {
      const nowMs = clock.monotonicMs();
      const step = call.next(nowMs);
      if (step.do === 'wait') {
        cancelTimer = clock.after(step.untilMs - nowMs, proceed);
        return;
      }
      if (step.do === 'send') send(step.attempt);
      else if (step.do === 'note-late') noteLate(step.attempt);
      else {
        stop();
        hooks.ended();
      }
    }
  };
  proceed();
  return stop;
}
