/** Connects the stored queue, the known lists and the sender, and notifies the application. */
import type { Favorite } from '../api-types.js';
import type { ClientParts } from '../client.js';
import { ClientError, mistake } from '../client-error.js';
import { isSameList } from '../core/followed-list.js';
import type { Cancel } from '../core/index.js';
import { newSignal } from '../signal.js';
import { callSafely } from '../status-board.js';
import { type Entry, type ListStamp, type ListState, listStampOf, NONE, stampOf } from './conflict-rule.js';
import type { OfflineOptions, OfflineQueue, QueuedChange, QueueStatus } from './interfaces.js';
import { KnownLists, type Mark, type Reading } from './known-lists.js';
import type { OfflinePorts } from './ports.js';
import { withEntry, withoutConflict } from './queue-edits.js';
import { changeOf, EMPTY } from './queue-state.js';
import { openQueueStore } from './queue-store.js';
import { stateOf } from './read-list-state.js';
import type { RunEnvironment } from './send-run.js';
import { makeSender } from './sender.js';

const CHANGES_MAX = 1_000;
/** For this long after startup, a read of the whole list waits for the stream, which supplies the list's version. */
const FIRST_STEP_MS = 1_000;
/** How long an acknowledged change may take to appear in the followed list, for each state of the stream. */
const SHOWN_MS: Readonly<Record<string, number>> = { live: 5_000, polling: 20_000 };

export type NewChange = Omit<QueuedChange, 'id' | 'madeAt'>;

export interface QueueParts {
  readonly queue: OfflineQueue;
  readonly known: KnownLists;
  /** Resolves once the stored state has been read. */
  readonly loaded: Promise<unknown>;
  /** Resolves once the change is stored. Rejects with QUEUE_FULL or STORAGE_FAILED. */
  readonly enqueue: (change: NewChange) => Promise<QueuedChange>;
  /** Sends a request, and stores the favorites that `readingOf` extracts from the result. */
  readonly learn: <Result>(call: () => Promise<Result>, readingOf: (result: Result) => Reading) => Promise<Result>;
  /** Reads what other windows have queued. */
  readonly reload: () => Promise<unknown>;
  /** Calls `listener` whenever the queue or the known list may have changed. */
  readonly onChange: (listener: () => void) => Cancel;
  /** Records this device's own erasure, so that later changes do not conflict with it. */
  readonly erased: (erasedAt: string) => Promise<void>;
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
  const timers = new Set<Cancel>();
  const madeMs = new Map<string, number>();
  const listStamps = new WeakMap<ListState, ListStamp>();
  let told = new Set<string>();
  let count = 0;

  const tell = (call: () => void): void => void (signal.aborted || callSafely(clock, call));
  const notify = (): void => [...listeners].forEach((listener) => listeners.has(listener) && tell(listener));
  const report = (error: ClientError): void => tell(() => onError && onError(error));
  const send = (): void => void (store.state.changes.length > 0 && sender.send().catch(() => {}));
  const reload = (): Promise<unknown> => store.reload();

  const tellConflicts = (): void => {
    const { conflicts } = store.state;
    const before = told;
    told = new Set(conflicts.map(({ change }) => change.id));
    for (const conflict of conflicts) {
      const { id } = conflict.change;
      if (signal.aborted || before.has(id)) continue;
      tell(() => onConflict(conflict));
      if (conflict.isApplied) void store.record((state) => withoutConflict(state, id));
    }
  };

  const known = new KnownLists(offline.storage, key.replace('queue', 'known'), clock);
  const store = openQueueStore(offline, key, {
    changed() {
      notify();
      tellConflicts();
    },
    makeRoom: () => known.unsave(),
    report,
  });

  const sent: RunEnvironment['sent'] = (entry, item, mayHaveRaced) => {
    const change = changeOf(entry);
    if (item !== undefined && entry.list !== 'favorites') known.sawMark(entry.list, entry.filmId, item as Mark | null);
    else if (item !== undefined) {
      const shown = { ...change, favorite: (item as Favorite | null) || undefined };
      const expire = (waitedMs: number): void => {
        if (!known.isAwaited(shown) || signal.aborted) return;
        const limitMs = SHOWN_MS[board.status().following];
        if (limitMs && waitedMs >= limitMs) {
          known.forget(shown);
          return notify();
        }
        const cancel = clock.after(1_000, () => {
          timers.delete(cancel);
          expire(limitMs ? waitedMs + 1_000 : 0);
        });
        timers.add(cancel);
      };
      known.acknowledge(shown);
      expire(0);
      parts.written(entry.filmId, !!item);
    }
    if (onSent) void Promise.resolve().then(() => tell(() => onSent(change, mayHaveRaced)));
  };

  const sender = makeSender({
    ...{ parts, store, key, window, madeMs, signal, sent, whenUnsure, lock: offline.lock },
    sawMark: (list, film, mark) => known.sawMark(list, film, mark),
    ended(error) {
      if (error && error.advice !== 'retry') report(error);
      notify();
    },
  });

  let isLoaded = false;
  const loaded = Promise.all([known.load(), reload()]).then(() => {
    isLoaded = true;
    notify();
    send();
  });

  const enqueue: QueueParts['enqueue'] = async (asked) => {
    if (!isLoaded) await loaded;
    if (signal.aborted) throw new ClientError('ABORTED', 'the client is closed');
    const { list, filmId } = asked;
    const { favorites } = known;
    if (favorites && !listStamps.has(favorites)) listStamps.set(favorites, listStampOf(favorites));
    const seen = list === 'favorites' ? known.favoriteOf(filmId) : known.marks[list].get(filmId);
    const change = changeOf({ ...asked, id: `${window}.${++count}`, madeAt: offline.now() });
    const listBase = favorites && listStamps.get(favorites)!;
    const entry: Entry = {
      ...change,
      base: stampOf(seen),
      isBlind: seen === undefined,
      listBase,
      doubt: NONE,
      wasSent: false,
      isUnsure: false,
    };
    if (!sender.isDelayed) madeMs.set(entry.id, clock.monotonicMs());
    let isFull = false;
    const saved = store.save((state) => {
      const next = withEntry(state, entry, changesMax);
      isFull = next === state;
      return next;
    });
    notify();
    await saved;
    if (isFull) throw new ClientError('QUEUE_FULL', `the offline queue already holds ${changesMax} changes`);
    send();
    return change;
  };

  // The stream keeps the known list current, so that a change is based on what the user sees.
  let isStreamed = false;
  let endWait!: () => void;
  const firstStep = new Promise<void>((resolve) => (endWait = resolve));
  parts.follow(notify, {
    signal,
    onStep(list, { items, changes }) {
      isStreamed = !!list;
      if (list) known.sawFavorites(stateOf(list, items), changes);
      else if (known.favorites && isSameList(known.favorites.items, items)) known.read(items, false);
      else known.sawFavorites({ items, version: null });
      endWait();
      notify();
    },
  });

  const learn: QueueParts['learn'] = async (call, readingOf) => {
    const { revision } = known;
    const result = await call();
    const reading = readingOf(result);
    if (revision === known.revision) known.read(reading, isStreamed);
    notify();
    if (!(reading instanceof Map) && board.status().following !== 'off') await firstStep;
    await known.save();
    return result;
  };

  const stops = [
    clock.after(FIRST_STEP_MS, endWait),
    endWait,
    ports.onWake(() => {
      void known.save();
      send();
    }),
    board.listen((_, activity) => activity && activity.type === 'following' && isLoaded && send()),
    // This window takes over if the other one is closed before it has sent its changes.
    offline.onStored(key, () => void reload().then(() => sender.isDelayed || send())),
  ];

  const onChange: QueueParts['onChange'] = (listener) => {
    listeners.add(listener);
    return () => void listeners.delete(listener);
  };
  const status = (): QueueStatus => ({
    changes: store.state.changes.map(changeOf),
    conflicts: store.state.conflicts.filter(({ isApplied }) => !isApplied),
    isDelayed: sender.isDelayed && store.state.changes.length > 0,
  });

  const queue: OfflineQueue = {
    get status() {
      return status();
    },
    onStatus(listener) {
      let last = '';
      const update = (): void => {
        const now = status();
        const summary = [now.isDelayed, now.changes.map(({ id }) => id), '', now.conflicts.map(({ change }) => change.id)].join();
        if (summary === last) return;
        last = summary;
        listener(now);
      };
      tell(update);
      return onChange(update);
    },
    async flush() {
      await loaded;
      // A run that is about to fail may have started before the network came back.
      await sender.idle();
      await sender.send();
    },
    async resolve({ change }, keep) {
      if (keep !== 'mine' && keep !== 'theirs') throw mistake(`expected 'mine' or 'theirs', not ${String(keep)}`);
      await reload();
      if (!status().conflicts.some((held) => held.change.id === change.id)) return;
      await (keep === 'mine' ? enqueue(change) : store.save((state) => withoutConflict(state, change.id)));
    },
    async discard() {
      await loaded;
      await store.record(({ erasedAt }) => ({ ...EMPTY, erasedAt }));
      await sender.idle();
      await known.clear();
      await offline.storage.removeItem(`${key}.damaged`);
    },
  };

  return {
    ...{ queue, known, loaded, enqueue, learn, reload, onChange },
    async erased(erasedAt) {
      if (known.favorites && known.favorites.items.length > 0) known.sawFavorites({ items: [], version: null });
      await known.clear().catch(() => {});
      await store.record((state) => ({ ...state, erasedAt }));
    },
    close() {
      void known.save();
      closing.abort();
      [...stops, ...timers].forEach((stop) => stop());
    },
  };
}
