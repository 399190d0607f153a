/**
 * Sends the writes to a list one request at a time, so that they take effect in call order. The first call is sent immediately.
 * Adds and removals that queue up behind it are combined into a batch.
 *
 * A batch with an unknown outcome could take effect after a later write, and undo it. The batch is therefore resumed with its
 * retry token, and completed, before anything else is sent. A batch that keeps failing is abandoned, so that it cannot block the
 * list forever.
 */
import type { Cancel } from './core/index.js';
import { type Asked, type CallEnvironment, type Flight, fly, SLOW_MS, type Ticket } from './flight.js';
import type { ListShape, NewItem } from './list-shape.js';
import type { Outcome } from './outcome.js';

/** A batch is abandoned once the gateways have failed to complete it for this many later calls. */
const RESUMPTIONS_MAX = 3;

export const batchOf = (path: string, body: object): Asked => ({
  method: 'POST',
  path,
  body,
  isBatch: true,
  patienceMs: SLOW_MS,
});

/** @returns a function that queues a call. Call its result when the call has ended. */
export function listWrites(environment: CallEnvironment, path: string, shape: ListShape): (ticket: Ticket) => Cancel {
  const queue: Ticket[] = [];
  /** The calls that the current request serves. */
  const served = new Set<Ticket>();
  /** Calls whose batch was rejected as a whole: by a gateway without batches, or because of one invalid value. */
  const singles = new WeakSet<Ticket>();
  /** The last request, if it is a batch that has not completed. */
  let open: Flight | null = null;
  /** The current request, if it resumes that batch on behalf of a later call. */
  let resuming: Flight | null = null;
  /** Number of error responses to that batch. Network failures do not count, because they would block other writes too. */
  let failures = 0;
  /** Whether a `set` has succeeded. Until then, each is sent alone, because a batch does not check the kind of the list. */
  let isMap = false;

  /** A write that supersedes one with an unknown outcome needs its own session token. */
  const canCombine = (ticket: Ticket): boolean =>
    !!ticket.asked.item &&
    (isMap || !ticket.asked.query) &&
    !ticket.retryToken &&
    !singles.has(ticket) &&
    !environment.session.isUnsure(ticket.asked.path);

  /** Returns the calls at the front of the queue that can share a request. A batch cannot name an item twice. */
  const front = (first: Ticket): Ticket[] => {
    const items = new Set<unknown>();
    const fits = (ticket: Ticket): boolean =>
      first.retryToken
        ? ticket.retryToken === first.retryToken
        : canCombine(ticket) &&
          ticket.options.consistency === first.options.consistency &&
          items.size < shape.batchMax &&
          items.size < items.add(ticket.asked.item).size;
    const end = queue.findIndex((ticket) => !fits(ticket));
    return queue.slice(0, end < 0 ? queue.length : end || 1);
  };

  const combined = (tickets: readonly Ticket[]): Asked => {
    const add: NewItem[] = [];
    const remove: string[] = [];
    tickets.forEach(({ asked: { item, body } }) =>
      body ? add.push({ itemId: item!, value: (body as NewItem).value }) : remove.push(item!),
    );
    return batchOf(path, shape.batchBody(add, remove, environment.device));
  };

  const sendNext = (): void => {
    const [first] = queue;
    if (!first || served.size > 0) return;
    const failure = open && open.machine.failure;
    if (failure && failure.result.kind === 'answer' && ++failures > RESUMPTIONS_MAX) open = null;
    const token = open && open.machine.retryToken;
    const isResuming = !!token && token !== first.retryToken;
    if (!token) failures = 0;
    const tickets = isResuming ? [first] : front(first);
    const isCombined = tickets.length > 1 && !first.retryToken;
    const asked = isResuming ? open!.asked : isCombined ? combined(tickets) : first.asked;
    tickets.forEach((ticket) => served.add(ticket));

    const ended = (outcome: Outcome): void => {
      const status = outcome.code && outcome.status;
      const { retryToken, mayHaveApplied } = flight.machine;
      if (asked.query && !outcome.code) isMap = true;
      // After 400, the gateways no longer accept the retry token.
      if (!outcome.code || status === 400) open = null;
      const isSplit = isCombined && /400|413/.test(`${status}`) && !retryToken;
      if (isResuming ? open : !isSplit) return tickets.forEach((ticket) => ticket.finish(outcome));
      if (isSplit) {
        tickets.forEach((ticket) => singles.add(Object.assign(ticket, { flight: null, mayHaveApplied })));
      }
      served.clear();
      sendNext();
    };
    // While the earlier batch is resumed, a copy stands in for the call, because the call itself has not been sent.
    const waiting = isResuming ? [{ ...first, options: { ...first.options, onToken: undefined } }] : tickets;
    const flight = fly(environment, { asked, retryToken: token || first.retryToken }, waiting, ended);
    open = asked.isBatch ? flight : null;
    resuming = isResuming ? flight : null;
  };

  return (ticket) => {
    queue.push(ticket);
    sendNext();
    return () => {
      queue.splice(queue.indexOf(ticket), 1);
      if (served.delete(ticket) && resuming) resuming.leave();
      sendNext();
    };
  };
}
