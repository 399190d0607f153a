/** Connects the stored queue, the known lists and the sender, and notifies the application. */
import type { Erasure } from '../api-types.js';
import type { ClientParts } from '../client.js';
import { ClientError, mistake } from '../client-error.js';
import { idOf } from '../core/followed-list.js';
import type { Cancel } from '../core/index.js';
import { FILM_LISTS, splitKey } from '../list-shape.js';
import { cloneOf, parsed } from '../outcome.js';
import { newSignal } from '../signal.js';
import { callSafely } from '../status-board.js';
import { type AnyChange, changeOf, isItemwise, isSameItem, publicChange } from './change.js';
import { ChangeAges, isJump } from './change-ages.js';
import { type Entry, NONE, stampOf } from './conflict-rule.js';
import type { OfflineOptions, OfflineQueue } from './interfaces.js';
import { KnownLists } from './known-lists.js';
import { type ListCopy, openListCopy } from './list-copy.js';
import type { OfflinePorts } from './ports.js';
import { changesToKeep, withEach, withEndings, withEntry, withoutConflict } from './queue-edits.js';
import { EMPTY, type QueueState } from './queue-state.js';
import { hasSameChanges, isHeld, publicConflict, statusOf } from './queue-status.js';
import { openQueueStore } from './queue-store.js';
import type { RunEnvironment } from './run-environment.js';
import { makeSender } from './sender.js';
import { StoredCopy } from './stored-copy.js';

const CHANGES_MAX = 1_000;

export type NewChange = Omit<AnyChange, 'id' | 'madeAt'>;

export interface QueueParts {
  readonly queue: OfflineQueue;
  /** Returns the copy of a list, and starts to follow the list on the first call. */
  readonly copyOf: (name: string) => ListCopy;
  /** Resolves once the stored state has been read. */
  readonly loaded: Promise<unknown>;
  readonly isLoaded: () => boolean;
  /** Returns the queued changes, with the keys of their lists. */
  readonly changes: () => readonly AnyChange[];
  /** Resolves once the change is stored or, if it cannot be, sent. Rejects with QUEUE_FULL or STORAGE_FAILED. */
  readonly enqueue: (change: NewChange) => Promise<AnyChange>;
  /** Reads what other windows have queued. */
  readonly reload: () => Promise<unknown>;
  /** Calls `listener` whenever the queue or the known list may have changed. */
  readonly onChange: (listener: () => void) => Cancel;
  /** Sends nothing while `erasure` runs. Only if it succeeds, deletes the user's earlier changes and the stored lists. */
  readonly erase: (erasure: () => Promise<Erasure>) => Promise<Erasure>;
  readonly close: () => void;
}

/** @throws ClientError if an option is invalid */
export function openOfflineQueue(parts: ClientParts, offline: OfflinePorts, options: OfflineOptions): QueueParts {
  const {
    user,
    account = user === 'me' ? '' : user,
    changesMax = CHANGES_MAX,
    onConflict,
    onSent,
    onError,
    whenUnsure,
  } = options;
  if (typeof onConflict !== 'function') throw mistake('`onConflict` must be a function, which is called with each conflict');
  if (typeof account !== 'string' || !account) throw mistake('`account` must identify the signed-in person if `user` is `me`');
  if (!(changesMax >= 1)) throw mistake(`changesMax must be a positive number, not ${changesMax}`);
  const { ports, board } = parts;
  const { clock } = ports;
  const key = `triptych.queue.${user}${account === user ? '' : `:${account}`}`;
  const window = ports.random().toString(36).slice(2);
  const closing = newSignal();
  const { signal } = closing;
  const listeners = new Set<() => void>();
  const madeMs = new Map<string, number>();
  const ages = new ChangeAges(clock, parts.times, offline);
  /** The changes that could not be stored, until they leave the queue. */
  const unstored = new Set<string>();
  let told = new Set<string>();
  let toldConflicts = EMPTY.conflicts;
  let count = 0;

  const newId = (): string => `${window}.${++count}`;
  const tell = (call: () => void): void => {
    if (!signal.aborted) callSafely(clock, call);
  };
  const notify = (): void => [...listeners].forEach((listener) => listeners.has(listener) && tell(listener));
  const report = (error: ClientError): void => tell(() => onError && onError(error));
  const send = (): void => void (store.state.changes.length > 0 && sender.send().catch(() => {}));
  const reload = (): Promise<unknown> => store.reload();

  const tellConflicts = (): void => {
    const { conflicts } = store.state;
    if (conflicts === toldConflicts) return;
    toldConflicts = conflicts;
    const before = told;
    told = new Set(conflicts.map(({ change }) => change.id));
    for (const conflict of conflicts) {
      const { id } = conflict.change;
      if (signal.aborted || before.has(id)) continue;
      unstored.delete(id);
      tell(() => onConflict(publicConflict(conflict)));
      if (!isHeld(conflict)) void store.record((state) => withoutConflict(state, id));
    }
  };

  const copies = new Map<string, ListCopy>();
  const copyKey = (name: string): string => key.replace('queue', 'known') + (name === 'favorites' ? '' : `/${name}`);
  const knowns = new Map<string, KnownLists>();
  const knownOf = (list: string): KnownLists => {
    const { storage } = offline;
    // Releases before 0.4.0 stored the bookmarks and ratings with the favorites.
    const earlier = async (): Promise<unknown> =>
      (parsed((await storage.getItem(copyKey('favorites')))!) as { marks: Record<string, unknown> }).marks[list];
    if (!knowns.has(list))
      knowns.set(list, new KnownLists(storage, copyKey(list), clock, parts.times, isItemwise({ list }) ? earlier : undefined));
    return knowns.get(list)!;
  };
  const copyOf: QueueParts['copyOf'] = (name) => {
    if (!copies.has(name)) {
      copies.set(name, openListCopy(parts, name, knownOf(name), signal, notify));
      if (!FILM_LISTS.has(name))
        void store.record((state) => (state.lists.includes(name) ? state : { ...state, lists: [...state.lists, name] }));
    }
    return copies.get(name)!;
  };
  const eachCopy = (use: (known: KnownLists, list: string) => unknown): Promise<unknown> =>
    Promise.all([...knowns].map(([list, known]) => use(known, list)));
  /** Deletes the stored copies of all lists, including those that this client has not opened. */
  const deleteCopies = async (forget: (known: KnownLists, list: string) => unknown): Promise<void> => {
    await eachCopy(forget);
    for (const name of store.state.lists) await new StoredCopy(offline.storage, copyKey(name)).remove();
  };
  let cancelReload: Cancel = () => {};
  const store = openQueueStore(offline, key, window, {
    changed() {
      notify();
      tellConflicts();
    },
    newId,
    monotonicMs: () => clock.monotonicMs(),
    pause: (durationMs) => new Promise((resolve) => clock.after(durationMs, resolve)),
    reloadAfter(delayMs) {
      cancelReload();
      if (!signal.aborted) cancelReload = clock.after(delayMs, () => void reload());
    },
    makeRoom: () => deleteCopies((known) => known.unsave()),
    report,
  });

  const sent: RunEnvironment['sent'] = (entry, item, mayHaveRaced) => {
    unstored.delete(entry.id);
    if (item !== undefined) copyOf(entry.list).acknowledge({ ...changeOf(entry), entry: item || undefined });
    if (onSent) void Promise.resolve().then(() => tell(() => onSent(publicChange(entry), mayHaveRaced)));
  };

  /** After a restart, nothing would show the jump. */
  const forgetJumpedDates = (): void => {
    const { changes } = store.state;
    if (changes.length === 0) ages.forget();
    const ids = new Set(ages.jumped(changes).map(({ id }) => id));
    if (ids.size > 0) void store.record((state) => withEach(state, ({ id }) => ids.has(id) && { dating: undefined }));
  };

  const sender = makeSender({
    ...{ parts, store, key, window, madeMs, ages, signal, sent, copyOf, whenUnsure, offline },
    person: account === user ? user : undefined,
    ended(error) {
      if (error && error.advice !== 'retry') report(error);
      forgetJumpedDates();
      notify();
    },
  });

  let isLoaded = false;
  const loaded = Promise.all([...[...FILM_LISTS.keys()].map((list) => knownOf(list).loading), reload()]).then(() => {
    isLoaded = true;
    notify();
    send();
  });

  if (ports.holder) {
    ports.holder.adopt = async (first) => {
      await loaded;
      const { holder, changes, conflicts } = store.state;
      // An identity provider may change a person's subject, which must not lock out a person who has nothing to send.
      if (holder && changes.length + conflicts.length > 0) return holder;
      if (holder !== first) await store.record((state) => ({ ...state, holder: first }));
      return first;
    };
    // Someone else may sign in before the first request.
    ports.holder.token().catch(() => {});
  }

  const flush = async (): Promise<void> => {
    await loaded;
    // A run that is about to fail may have started before the network came back.
    await sender.idle();
    await sender.send();
  };

  /** Sends a change that is only in memory, and takes it back if it does not leave the queue. */
  const sendUnstored = async (id: string, { message }: ClientError, withdraw: () => void): Promise<void> => {
    unstored.add(id);
    const isSent = await flush().then(
      () => true,
      () => !unstored.has(id),
    );
    unstored.delete(id);
    if (isSent) return;
    const queued = (): Entry | undefined => store.state.changes.find((entry) => entry.id === id);
    const applied = Object(queued()).wasSent ? 'unknown' : 'no';
    withdraw();
    await store.record((state) => (state.resumable && state.resumable.ids.includes(id) ? { ...state, resumable: null } : state));
    // A later attempt may have stored the change.
    if (!queued()) throw new ClientError('STORAGE_FAILED', message, { applied });
  };

  const enqueue = async (asked: NewChange, held?: Partial<Entry>): Promise<AnyChange> => {
    const { known } = copyOf(asked.list);
    // Without a pause, the change shows before this call returns.
    if (!isLoaded || known.loading) await Promise.all([loaded, known.loading]);
    if (signal.aborted) throw new ClientError('ABORTED', 'the client is closed');
    const item = idOf(asked);
    const isUnconfirmed = !held && known.unconfirmed.has(item);
    const seen = isUnconfirmed ? known.unconfirmed.get(item) : known.entryOf(item);
    const change = changeOf({ ...asked, id: newId(), madeAt: offline.now() });
    const entry: Entry = {
      ...change,
      base: stampOf(seen),
      isBlind: seen === undefined,
      listBase: known.stamp(isItemwise(asked)),
      onlineMs: Math.max(
        parts.times.lastMs || 0,
        ...[...knowns.values()].map((each) => each.onlineMs),
        Date.parse(store.state.erasedAt!) || 0,
      ),
      dating: ages.made(change.id, store.state.skewMs),
      doubt: NONE,
      wasSent: false,
      isUnsure: false,
      ...held,
    };
    // A bookmark or a rating that replaces a delayed one must not escape its check.
    const isDelayedToo = (each: Entry): boolean => !madeMs.has(each.id) && isSameItem(each, asked as AnyChange);
    if (!sender.isDelayed && !isUnconfirmed && !(isItemwise(asked) && store.state.changes.some(isDelayedToo)))
      madeMs.set(entry.id, clock.monotonicMs());
    let isFull = false;
    let isWithdrawn = false;
    const saved = store.record((state) => {
      if (isWithdrawn) return state;
      const next = withEntry(state, entry, changesMax);
      isFull = next === state;
      return next;
    });
    notify();
    const failure = await saved;
    if ((isWithdrawn = isFull)) throw new ClientError('QUEUE_FULL', `the offline queue already holds ${changesMax} changes`);
    if (failure) await sendUnstored(entry.id, failure, () => (isWithdrawn = true));
    else send();
    known.unconfirmed.delete(item);
    return change;
  };

  const stops = [
    () => cancelReload(),
    ports.onWake(() => {
      void eachCopy((known) => known.save());
      forgetJumpedDates();
      send();
    }),
    board.listen((_, activity) => {
      ages.measureSkew();
      const { skewMs } = ages;
      if (skewMs !== undefined && isJump(skewMs - store.state.skewMs!)) void store.record((state) => ({ ...state, skewMs }));
      if (activity && activity.type === 'following' && isLoaded) send();
    }),
    // This window takes over if the other one is closed before it has sent its changes.
    offline.onStored(key, () => void reload().then(() => sender.isDelayed || send())),
  ];

  const onChange: QueueParts['onChange'] = (listener) => {
    listeners.add(listener);
    return () => void listeners.delete(listener);
  };
  const isDelayed = (): boolean => sender.isDelayed && store.state.changes.length > 0;

  const queue: OfflineQueue = {
    get status() {
      return statusOf(store.state, isDelayed());
    },
    onStatus(listener) {
      let last: readonly [QueueState, boolean] | undefined;
      const update = (): void => {
        const before = last;
        last = [store.state, isDelayed()];
        if (!before || before[1] !== last[1] || !hasSameChanges(before[0], last[0])) listener(statusOf(...last));
      };
      tell(update);
      return onChange(update);
    },
    flush,
    async resolve({ change }, keep) {
      if (keep !== 'mine' && keep !== 'theirs') throw mistake(`expected 'mine' or 'theirs', not ${String(keep)}`);
      await reload();
      const held = store.state.conflicts.find((each) => each.change.id === change.id && isHeld(each));
      if (!held) return;
      const { list, later, madeAt, onlineMs = 0 } = held.change;
      // An erasure is compared with the time of the original change.
      const original = { onlineMs, madeAt, wasHeld: true };
      if (keep === 'mine')
        await Promise.all(changesToKeep({ ...cloneOf(change), list, later }).map((each) => enqueue(each, original)));
      // A change that is queued again as a whole has replaced its conflict.
      if (keep !== 'mine' || later !== undefined) await store.record((state) => withoutConflict(state, change.id));
    },
    async discard() {
      await loaded;
      await store.record(({ erasedAt, lists, holder, skewMs }) => ({ ...EMPTY, erasedAt, lists, holder, skewMs }));
      await sender.idle();
      await deleteCopies((known) => known.clear());
      await offline.storage.removeItem(`${key}.damaged`);
    },
  };

  return {
    ...{ queue, copyOf, loaded, enqueue, reload, onChange },
    isLoaded: () => isLoaded,
    changes: () => store.state.changes,
    erase: (erasure) =>
      sender.whilePaused(async () => {
        const earlier = new Set(store.state.changes.map(({ id }) => id));
        const result = await erasure();
        // Erasing a user does not change the lists of their groups.
        const isOwn = (list: string): boolean => !splitKey(list)[1];
        await store.record((state) => ({
          ...withEndings(
            state,
            state.changes.filter(({ id, list }) => earlier.has(id) && isOwn(list)).map((entry) => ({ entry })),
          ),
          conflicts: state.conflicts.filter(({ change }) => !isOwn(change.list)),
          // Later changes must not conflict with this device's own erasure.
          erasedAt: result.erasedAt,
        }));
        await store.purge();
        await deleteCopies((known, list) => {
          if (isOwn(list) && known.followed && known.followed.items.length > 0) known.sawList([]);
          return known.clear();
        })
          .then(() => offline.storage.removeItem(`${key}.damaged`))
          .catch(() => {});
        return result;
      }),
    close() {
      void eachCopy((known) => known.save());
      closing.abort();
      stops.forEach((stop) => stop());
    },
  };
}
