/**
 * Follows a list until the caller unsubscribes, using an event stream if possible and polling otherwise.
 *
 * A broken or silent stream resumes on another gateway. A paused gateway keeps its connections open, so the client also switches
 * if the stream's gateway fails a request that another gateway serves, or if the client's own write does not appear in time. Once
 * every gateway has failed, the client polls, which also covers buffering proxies and browsers that cannot stream. Browsers allow
 * only six connections per server, so all listeners of a list share one stream, and a hidden page has none.
 */
import type { CallOptions } from './call-options.js';
import { type ClientError, mistake } from './client-error.js';
import { type Cancel, verdictOn } from './core/index.js';
import { FollowedList, idOf, isSameList, type Listed, type ListUpdate, type Update } from './core/followed-list.js';
import { noteFailure, noteSuccess } from './core/gateways.js';
import { openEventStream, streamRequest } from './event-stream.js';
import { type CallEnvironment, POLICY } from './flight.js';
import { cloneOf } from './outcome.js';
import type { AbortSignalLike } from './platform.js';
import { newSignal } from './signal.js';
import { callSafely } from './status-board.js';

/** How long to wait for the rest of a step, which arrives with its first event or in the next packet. */
const STEP_MS = 100;
/** A stream counts as dead if the client's own write does not appear within this time, unless it is waiting or in a long event. */
const SHOWN_MS = 3_000;
/** A stream that has not opened in this time may be buffered, so the first list is also read without it. */
const FIRST_LIST_MS = 1_000;
/** While an open stream waits for its list, the list is read at this interval. */
const WAITING_MS = 15_000;
/** If a gateway rejects a stream and asks for a longer delay than this, the client polls for that time. */
const LONG_RETRY_MS = 5_000;
/** Delay before reconnecting, unless the server specifies one. */
const RETRY_MS = 1_000;
/** A resumed stream that reports an error sooner than this, and without any event, has failed to start. */
const SETTLED_MS = 15_000;
/** The pause after each round in which all gateways failed. */
const ROUND_MS = [1_000, 2_000, 5_000, 10_000] as const;

/** The callback of `favorites.follow`, which is called with the initial list and after every change. */
export type ListListener = (update: ListUpdate) => void;

/** The options of `follow`: film details, a signal that unsubscribes, and a callback for persistent errors. */
export interface FollowOptions {
  /** Adds the film's details to each item, as `film`. This affects all listeners of the client. */
  readonly include?: 'film';
  /** Unsubscribes when aborted, like the returned function. */
  readonly signal?: AbortSignalLike;
  /** Called for errors that retrying will not fix, such as denied access. The client still keeps retrying. */
  readonly onError?: (error: ClientError) => void;
}

/** An option that only the offline queue sets. */
export interface StepOptions extends FollowOptions {
  /**
   * Replaces the listener. Called after every step of the stream, even if the list looks unchanged. `list` is null for a poll. A new
   * follower with this option reconnects at once after an outage.
   */
  readonly onStep?: (list: FollowedList | null, update: Update) => void;
}

interface Follower extends StepOptions {
  readonly listener: (update: Update) => void;
}

export interface Following {
  readonly follow: (listener: (update: Update) => void, options?: StepOptions) => Cancel;
  /** Reports an acknowledged write. `isThere` is whether the item is in the list after the write. */
  readonly written: (item: string, isThere: boolean) => void;
}

/** @param readList reads the whole list */
export function makeFollow(
  { ports, board, session, running, times }: CallEnvironment,
  listPath: string,
  readList: (options: CallOptions & Pick<FollowOptions, 'include'>) => Promise<readonly Listed[]>,
): Following {
  const { clock } = ports;
  const followers = new Set<Follower>();
  let list = new FollowedList();
  let shown: Update | null = null;
  /** The gateways that have failed in this round. */
  let failed: number[] = [];
  let failedRounds = 0;
  /** Until this time, the client only polls. */
  let streamsFromMs = -Infinity;
  /** Set once any listener requests `include`. */
  let included: FollowOptions['include'];
  /** The gateway of the open stream. */
  let streaming: number | null = null;
  /** Whether that stream is in the middle of an event. */
  let isReceiving = false;
  /** Whether that stream waits for the gateway's memory. */
  let isWaiting = false;
  /** Number of acknowledged writes by this client. */
  let writes = 0;
  /** For each item, cancels the wait for a write to appear on the stream. */
  const waits = new Map<string, Cancel>();
  /** Cancels the current stream, poll or pause. A listener can trigger this, so check `isCurrent` after notifying one. */
  let cancel: Cancel = () => {};
  /** Cancels the latest poll. */
  let cancelPoll: Cancel | null = null;
  /** Whether the client has given up on streams until its next round. */
  let isBackingOff = false;
  let stopListening: Cancel = () => {};

  /** Notifies the current followers, skipping any that unsubscribe in the meantime. */
  const tellAll = (tell: (follower: Follower) => void): void =>
    [...followers].forEach((follower) => followers.has(follower) && callSafely(clock, () => tell(follower)));

  const show = (update: Update): void => {
    const { changes } = update;
    if (changes ? changes.length === 0 : shown && isSameList(shown.items, update.items)) return;
    shown = update;
    tellAll(({ listener, onStep }) => onStep || listener(cloneOf({ items: update.items, changes })));
  };

  const showPolled = (items: readonly Listed[]): void => {
    list.changes = null;
    followers.forEach(({ onStep }) => onStep && onStep(null, { items, changes: null }));
    show({ items, changes: null });
  };

  /** Shows the list while a stream does not deliver it, until the result is called. */
  const readMeanwhile = (firstMs: number): Cancel => {
    const { signal, abort } = newSignal();
    const read = async (writesBefore = writes): Promise<void> => {
      const items = await readList({ signal, include: included });
      if (!signal.aborted) return writes === writesBefore ? showPolled(items) : read();
    };
    const again = (): void => {
      if (!signal.aborted) cancelTimer = clock.after(WAITING_MS, due);
    };
    const due = (): void => (isReceiving ? again() : void read().then(again, again));
    let cancelTimer = clock.after(firstMs, due);
    return () => {
      cancelTimer();
      abort();
    };
  };

  const endWait = (item: string): void => {
    const cancelWait = waits.get(item);
    if (cancelWait) cancelWait();
    waits.delete(item);
  };

  const streamLeft = (): void => {
    streaming = null;
    waits.forEach((_, item) => endWait(item));
  };

  const succeeded = (): void => {
    failed = [];
    failedRounds = 0;
  };

  const connect = (): void => {
    if (ports.isHidden()) return board.following(listPath, 'off');
    const before = cancel;
    if ((board.followed.get(listPath) || 'off') === 'off') board.following(listPath, 'connecting');
    if (cancel !== before) return;
    const gateway = board.order().find((each) => !failed.includes(each))!;
    // While streaming is unavailable, make only one connection attempt between polls.
    isBackingOff = gateway === undefined || (failedRounds > 0 && failed.length > 0);
    if (isBackingOff || clock.monotonicMs() < streamsFromMs) return poll();
    const eventsPath = `${listPath}/events${included ? `?include=${included}` : ''}`;
    const tell = board.begin(`GET ${eventsPath}`);
    const attempt = { gateway, sentMs: clock.monotonicMs() };
    const { token } = session;
    const isResumed = list.lastEventId !== null;
    /** Whether this stream has brought the list up to date. A resumed stream sends nothing if nothing was missed. */
    let hasState = false;
    /** When a resumed stream turned out to have missed nothing. */
    let quietFromMs = Infinity;
    isReceiving = isWaiting = false;
    let cancelStep: Cancel = () => {};
    let cancelRead = readMeanwhile(shown ? WAITING_MS : FIRST_LIST_MS);
    const showStep = (): void => {
      const update = list.update();
      (update.changes || []).forEach((change) => endWait(idOf(change)));
      followers.forEach(({ onStep }) => onStep && onStep(list, update));
      show(update);
    };

    const close = openEventStream(ports, gateway, streamRequest(eventsPath, token, list.lastEventId), {
      opened(answered) {
        cancelRead();
        cancelRead = readMeanwhile(WAITING_MS);
        streaming = gateway;
        if (isResumed) noteSuccess(board.gateways[gateway]!);
        const response = { kind: 'answer', status: 200, headers: answered, body: '' } as const;
        times.learn(gateway, response);
        tell('following', failed.length + 1, attempt, response);
      },
      received(parsed) {
        ({ isPartial: isReceiving, isWaiting } = parsed);
        if (hasState || quietFromMs < Infinity) return;
        if (isResumed && !isReceiving && !isWaiting) {
          quietFromMs = clock.monotonicMs();
          cancelRead();
          board.following(listPath, 'live');
          // Replace what was read meanwhile.
          if (isCurrent() && !list.changes) showStep();
        } else if (board.followed.get(listPath) === 'live') board.following(listPath, 'connecting');
      },
      events(events) {
        if (!hasState) {
          hasState = true;
          cancelRead();
          noteSuccess(board.gateways[gateway]!);
          succeeded();
          board.following(listPath, 'live');
          if (!isCurrent()) return;
        }
        cancelStep();
        if (list.take(events)) showStep();
        else cancelStep = clock.after(STEP_MS, showStep);
      },
      ended(end, retryMs) {
        cancelRead();
        cancelStep();
        streamLeft();
        if (end === 'unreadable') {
          streamsFromMs = Infinity;
          return poll();
        }
        // A gateway opens a stream before it has the list, so the first line alone is no success.
        const quietMs = isReceiving ? -1 : clock.monotonicMs() - quietFromMs;
        const isLive = hasState || quietMs >= (end.kind === 'answer' ? SETTLED_MS : 0);
        if (isLive) succeeded();
        const verdict = verdictOn(end);
        if (verdict.next === 'new-session') session.drop(token);
        if (end.kind !== 'answer') noteFailure(board.gateways[gateway]!, POLICY, clock.monotonicMs());
        tell('failed', failed.length + 1, attempt, end, verdict);
        if (isCurrent() && (failedRounds === 0 || board.followed.get(listPath) === 'live'))
          board.following(listPath, 'connecting');
        if (!isCurrent()) return;
        // A stream that was merely disconnected may resume on the same gateway.
        if (!isLive || end.kind === 'answer') failed.push(gateway);
        if (end.kind === 'answer' && retryMs! > LONG_RETRY_MS) {
          streamsFromMs = clock.monotonicMs() + retryMs!;
          return poll();
        }
        // Add jitter, so that devices that lose a gateway together do not reconnect together. A failed attempt moves on at
        // once.
        if (isLive) cancel = clock.after(retryMs || RETRY_MS * (0.5 + ports.random()), connect);
        else connect();
      },
    });
    const own = (cancel = () => {
      cancelRead();
      cancelStep();
      streamLeft();
      close();
    });
    const isCurrent = (): boolean => cancel === own;
  };

  /** While this client keeps writing, a poll would be abandoned too. So wait for a gap, but no longer than between any two polls. */
  const connectAfterWrites = (waitedMs = 0, writesBefore = writes): void => {
    const [gapMs] = ROUND_MS;
    const isLate = waitedMs + gapMs >= Math.max(...ROUND_MS);
    cancel = clock.after(gapMs, () => (isLate || writes === writesBefore ? connect() : connectAfterWrites(waitedMs + gapMs)));
  };

  const poll = (): void => {
    const { signal, abort } = newSignal();
    cancel = cancelPoll = abort;
    const then = (use: () => void): void => {
      if (signal.aborted) return;
      use();
      if (signal.aborted) return;
      failed = [];
      cancel = clock.after(ROUND_MS[Math.min(failedRounds++, ROUND_MS.length - 1)]!, connect);
    };
    readList({ signal, include: included }).then(
      (items) =>
        then(() => {
          // A poll has no event id to resume from, so the next stream starts with the whole list.
          list = new FollowedList();
          board.following(listPath, 'polling');
          if (!signal.aborted) showPolled(items);
        }),
      (error: ClientError) =>
        then(() => {
          if (error.advice !== 'retry') tellAll(({ onError }) => onError && onError(error));
        }),
    );
  };
  const restart = (): void => {
    cancel();
    failed = [];
    connect();
  };

  const watch: Following['written'] = (item, isThere) => {
    endWait(item);
    if (streaming === null || list.has(item) === isThere) return;
    const gateway = streaming;
    waits.set(
      item,
      clock.after(SHOWN_MS, () => {
        if (isReceiving || isWaiting || !list.isKnown || list.has(item) === isThere) return watch(item, isThere);
        noteFailure(board.gateways[gateway]!, POLICY, clock.monotonicMs());
        restart();
      }),
    );
  };

  const written: Following['written'] = (item, isThere) => {
    writes++;
    watch(item, isThere);
    if (cancel !== cancelPoll) return;
    // The poll may lack this write, so abandon it and poll again soon.
    cancel();
    [failed, failedRounds] = [[], 1];
    connectAfterWrites();
  };

  const follow: Following['follow'] = (listener, { signal, onError, onStep, include } = {}) => {
    if (typeof listener !== 'function') throw mistake('the listener must be a function');
    const follower: Follower = { listener, onError, onStep };
    const leave = (): void => {
      running.delete(leave);
      if (signal) signal.removeEventListener('abort', leave);
      if (!followers.delete(follower) || followers.size > 0) return;
      cancel();
      cancel = () => {};
      stopListening();
      list = new FollowedList();
      shown = null;
      failed = [];
      failedRounds = 0;
      included = undefined;
      board.following(listPath, 'off');
    };
    if (signal && signal.aborted) return leave;
    if (signal) signal.addEventListener('abort', leave);
    running.add(leave);
    followers.add(follower);
    const isMore = include && !included;
    if (isMore) [list, shown, included] = [new FollowedList(), null, include];
    if (followers.size === 1) {
      const forgetWake = ports.onWake(restart);
      const forgetFailures = board.onFailure((gateway) => {
        if (gateway === streaming) restart();
      });
      stopListening = () => {
        forgetWake();
        forgetFailures();
      };
      connect();
    } else if (isMore || (onStep && isBackingOff && board.followed.get(listPath) !== 'polling')) restart();
    else if (shown && !onStep) {
      const first = shown;
      clock.after(0, () => {
        if (followers.has(follower) && shown === first)
          callSafely(clock, () => listener({ items: cloneOf(first.items), changes: null }));
      });
    }
    return leave;
  };
  return { follow, written };
}
