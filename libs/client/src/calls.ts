/** The lifecycle of a call: its place in a queue, its deadline, its cancellation, and its result or error. */
import type { AskOptions } from './call-options.js';
import { ClientError, mistake } from './client-error.js';
import type { Cancel } from './core/index.js';
import { type Asked, type CallEnvironment, fly, type Ticket } from './flight.js';
import { type Outcome, outcomeOfItem } from './outcome.js';

/**
 * Resolves with the parsed response body, or undefined if there is none. Rejects with a ClientError.
 * @param retryToken the token of the earlier write that this call resumes
 */
export type Ask = <Body>(asked: Asked, options?: AskOptions, retryToken?: string | null) => Promise<Body>;

/** A call waits this much past its deadline for a request that is about to end, because the request has a more precise error. */
const GRACE_MS = 100;

/** @param lists the open lists, by key. Those with `enqueue` keep their writes in order. */
export function makeAsk(
  environment: CallEnvironment,
  lists: ReadonlyMap<string, { readonly enqueue: ((ticket: Ticket) => Cancel) | null }>,
): Ask {
  const { ports, running, session } = environment;
  const { clock } = ports;
  const takePath = gate(1);
  const takeSlot = gate(ports.callsMax);

  /** Queues the call, and returns a function that takes it out of the queues. */
  const enqueue = (ticket: Ticket): Cancel => {
    const { asked } = ticket;
    const isRead = asked.method === 'GET';
    const list = !isRead && lists.get(session.listIn(asked.path).replace(/^erase$/, 'favorites'));
    if (list && list.enqueue && !ticket.options.isUnordered) return list.enqueue(ticket);
    let freeSlot: Cancel = () => {};
    const begin = (): void => {
      freeSlot = takeSlot('', () => fly(environment, ticket, [ticket], ticket.finish, () => freeSlot()));
    };
    // Writes to the same path are sent one at a time, so that the last call wins.
    const leavePath = isRead ? begin() : takePath(asked.path, begin);
    return () => {
      freeSlot();
      if (leavePath) leavePath();
    };
  };

  const ask: Ask = <Body>(asked: Asked, options: AskOptions = {}, retryToken: string | null = null) =>
    new Promise<Body>((resolve, reject) => {
      const { deadlineMs = environment.deadlineMs, signal } = options;
      if (!(deadlineMs > 0)) throw mistake(`deadlineMs must be a positive number of milliseconds, not ${deadlineMs}`);
      const untilMs = clock.monotonicMs() + deadlineMs;
      const request = `${asked.method} ${asked.path}`;
      const { item } = asked;
      let dequeue: Cancel = () => {};

      const finish = (outcome: Outcome): void => {
        // Cancelling notifies status listeners, which may try to end the call again.
        if (!running.delete(abort)) return;
        const { flight } = ticket;
        cancelTimer();
        if (signal) signal.removeEventListener('abort', abort);
        const mayHaveApplied = !!flight && flight.leave();
        dequeue();
        const sent = flight ? flight.asked : asked;
        if (outcome.code === null && sent.isBatch && item) outcome = outcomeOfItem(outcome.value, item);
        if (outcome.code === null) return resolve(outcome.value as Body);
        const isUnknown = ticket.mayHaveApplied || mayHaveApplied;
        const token = isUnknown && (flight ? flight.machine : ticket).retryToken;
        const resume = token ? () => ask({ ...sent, item }, { ...options, signal: undefined }, token) : null;
        reject(new ClientError(outcome.code, outcome.message, { ...outcome, applied: isUnknown ? 'unknown' : 'no', resume }));
      };
      const abort = (): void => finish({ code: 'ABORTED', message: `${request} was cancelled` });
      const expire = (): void => finish({ code: 'UNREACHABLE', message: `${request} timed out behind other calls` });
      const ticket: Ticket = { asked, options, retryToken, untilMs, flight: null, mayHaveApplied: !!retryToken, finish };
      let cancelTimer = clock.after(deadlineMs, () => {
        if (ticket.flight && ticket.flight.machine.plan.deadlineMs < untilMs + GRACE_MS)
          cancelTimer = clock.after(GRACE_MS, expire);
        else expire();
      });
      running.add(abort);
      if (signal && signal.aborted) return abort();
      if (signal) signal.addEventListener('abort', abort);
      dequeue = enqueue(ticket);
    });
  return ask;
}

/** Queues `begin`, which may run immediately. Call the returned function when the work finishes or is abandoned. */
type Enter = (key: string, begin: () => void) => Cancel;

/**
 * Queues in which only the first entries run, one queue per key.
 * @param width how many entries with the same key may run at once
 */
function gate(width: number): Enter {
  const queues = new Map<string, (() => void)[]>();
  return (key, begin) => {
    const queue = queues.get(key) || [];
    queues.set(key, queue);
    if (queue.push(begin) <= width) begin();
    return () => {
      const at = queue.indexOf(begin);
      if (at < 0) return;
      queue.splice(at, 1);
      if (queue.length === 0) queues.delete(key);
      else if (at < width && queue.length >= width) queue[width - 1]!();
    };
  };
}
