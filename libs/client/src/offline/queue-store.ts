/**
 * Keeps the queue in storage that other windows share. An edit is a pure function, which is applied to the latest stored state
 * under a lock. It shows in `state` immediately. Edits that arrive together are saved with one write.
 *
 * The lock alone is not enough. Chromium keeps a copy of `localStorage` in each process, so a window can get the lock before it
 * sees the previous holder's write. After a window overwrites a revision of the queue, it therefore holds a second lock,
 * named after the old revision, for a few seconds. If another window reads a revision whose lock is held, that window's copy is
 * stale, so it reads again.
 *
 * Without locks, two windows can overwrite the same revision, and one of the writes is lost. Each state therefore names the last
 * revision of each window that it includes. A window that misses a recent write of its own applies those edits again. The
 * winning write may still name pages that the other one has replaced, so pages are deleted only after a few seconds.
 */
import { ClientError } from '../client-error.js';
import type { OfflinePorts } from './ports.js';
import { EMPTY, type QueueState } from './queue-state.js';
import { StoredQueue } from './stored-queue.js';

/** How long a write may take to become visible in the other windows. */
const PROPAGATION_MS = 5_000;
const READ_AGAIN_MS = 5;
const WINDOWS_MAX = 20;

/**
 * In a full storage, it matters most to record that a change was sent. These fields of later changes can wait for room. If a crash loses
 * them, the next check derives the findings again, and an outdated base holds its change as a conflict.
 */
const FINDINGS = { doubt: 0, isEvictable: 0, listBase: 0 } as const;
const BASES = { ...FINDINGS, base: 0, isUnsure: 0 } as const;

export type Edit = (state: QueueState) => QueueState;

export interface QueueStore {
  /** The stored state, with the edits that have not been saved. */
  readonly state: QueueState;
  /**
   * Saves an edit. One that cannot be saved is kept, and saved with the next one, so the queue can drain even if storage is full.
   * @returns STORAGE_FAILED in that case
   */
  record(edit: Edit): Promise<ClientError | null>;
  /** Reads what other windows have saved. */
  reload(): Promise<unknown>;
  /** Deletes what remains in the storage of changes that have left the queue. */
  purge(): Promise<void>;
}

export interface QueueStoreHooks {
  changed(): void;
  /** Returns an id that no window has used before, as `WINDOW.NUMBER`. */
  newId(): string;
  readonly monotonicMs: () => number;
  pause(durationMs: number): Promise<void>;
  /** Calls `reload` after this long, unless this is called again or the client closes. */
  reloadAfter(delayMs: number): void;
  /** Frees some storage, if possible. */
  makeRoom(): Promise<unknown>;
  report(error: ClientError): void;
}

interface Unsaved {
  readonly edit: Edit;
  readonly isKept: boolean;
  readonly settle: (error: ClientError | null) => void;
}

interface Written {
  readonly revision: string;
  readonly edits: readonly Unsaved[];
  readonly atMs: number;
}

const isEmpty = ({ changes, conflicts }: QueueState): boolean => changes.length + conflicts.length === 0;

const windowOf = (revision: string): string => revision.replace(/\.\d+$/, '');

export function openQueueStore(ports: OfflinePorts, key: string, window: string, hooks: QueueStoreHooks): QueueStore {
  const { storage, isLocked } = ports;
  const stored = new StoredQueue(storage, key, window, hooks.monotonicMs);
  let state = EMPTY;
  let unsaved: Unsaved[] = [];
  let isSaving = false;
  let isDue = false;
  /** This window's writes without a lock, oldest first. */
  let written: Written[] = [];

  const applied = (edits: readonly Unsaved[]): QueueState => edits.reduce((before, { edit }) => edit(before), stored.state);

  const take = (edits: Unsaved[]): void => {
    isDue = false;
    edits.push(...unsaved);
  };

  const purge = (): Promise<void> => stored.sweep(0);
  const sweep = async (): Promise<void> => {
    await (ports.lock || isEmpty(stored.state) ? purge() : stored.sweep(PROPAGATION_MS));
    if (stored.hasUnused) hooks.reloadAfter(PROPAGATION_MS);
  };

  /** Reads the stored state, then fills `edits` with the unsaved edits and saves them. A stale read leaves `edits` empty. */
  const write = async (edits: Unsaved[]): Promise<void> => {
    let replaced = '';
    if (!(await stored.read((revision) => isLocked((replaced = `${key}@${revision}`))))) return;
    const { damaged, state: before } = stored;
    if (damaged === null) await sweep();
    take(edits);
    const { lineage } = before;
    if (!lineage) written = [];
    while (written.length > 0 && hooks.monotonicMs() - written[0]!.atMs >= PROPAGATION_MS) written.shift();
    let included = written.length;
    while (included > 0 && !lineage!.includes(written[included - 1]!.revision)) included--;
    const result = applied(([] as Unsaved[]).concat(...written.slice(included).map((each) => each.edits), edits));
    if (result === before && damaged === null) return;
    const { lock } = ports;
    const revision = hooks.newId();
    const others = (lineage || []).filter((each) => windowOf(each) !== window);
    const edited = { ...result, revision, lineage: lock ? undefined : [...others, revision].slice(-WINDOWS_MAX) };
    await stored
      .write(edited)
      .catch(() => Promise.all([purge(), hooks.makeRoom()]).then(() => stored.write(edited)))
      .catch(() => stored.write(edited, FINDINGS))
      .catch(() => stored.write(edited, BASES));
    if (!lock) written.push({ revision, edits, atMs: hooks.monotonicMs() });
    else await new Promise<void>((isHeld) => void lock(replaced, () => (isHeld(), hooks.pause(PROPAGATION_MS))).catch(isHeld));
    await sweep();
    if (damaged === null) return;
    await (async () => storage.setItem(`${key}.damaged`, damaged))().catch(() => {});
    hooks.report(new ClientError('STORAGE_FAILED', `the stored queue was damaged, and changes may be lost: see ${key}.damaged`));
  };

  /** Edits whose changes have come and gone are merged, because they would pile up for as long as the storage is full. */
  const toKeep = (edits: readonly Unsaved[]): Unsaved[] => {
    const result = applied(edits);
    if ([stored.state, result].some((each) => each.sender || !isEmpty(each))) return edits.filter(({ isKept }) => isKept);
    const { erasedAt, lists, holder, skewMs } = result;
    const edit: Edit = (latest) => ({
      ...latest,
      erasedAt: erasedAt || latest.erasedAt,
      holder: holder || latest.holder,
      skewMs,
      lists: [...new Set([...latest.lists, ...lists])],
    });
    return [{ edit, isKept: true, settle() {} }];
  };

  const saveAll = async (): Promise<void> => {
    isSaving = true;
    while (isDue) {
      const edits: Unsaved[] = [];
      const error = await (ports.lock ? ports.lock(key, () => write(edits)) : write(edits)).then(
        () => null,
        (cause) => new ClientError('STORAGE_FAILED', `cannot save the offline queue: ${cause && cause.message}`),
      );
      if (!error && edits.length === 0) {
        // Do not hold the lock during this pause, because timers in a hidden window can fire a second late.
        await hooks.pause(READ_AGAIN_MS);
        continue;
      }
      if (edits.length === 0) take(edits);
      unsaved = [...(error ? toKeep(edits) : []), ...unsaved.slice(edits.length)];
      state = applied(unsaved);
      edits.forEach(({ settle }) => settle(error));
      hooks.changed();
    }
    isSaving = false;
  };

  const add = (edit: Edit, isKept: boolean): Promise<ClientError | null> =>
    new Promise((settle) => {
      // The stored state is usually still the one that the edit has just been applied to.
      let first: readonly [before: QueueState, after: QueueState] | null = [state, (state = edit(state))];
      const again: Edit = (before) => {
        const after = first && first[0] === before ? first[1] : edit(before);
        first = null;
        return after;
      };
      unsaved.push({ edit: again, isKept, settle });
      isDue = true;
      if (!isSaving) void saveAll();
    });

  return {
    get state() {
      return state;
    },
    record: (edit) => add(edit, true),
    reload: () => add((same) => same, false),
    purge,
  };
}
