/**
 * Keeps the queue in storage that other windows share. An edit is a pure function, which is applied to the latest stored state
 * under a lock. It shows in `state` immediately. Edits that arrive together are saved with one write.
 */
import { ClientError } from '../client-error.js';
import type { OfflinePorts } from './ports.js';
import { EMPTY, type QueueState, readQueue, textOf } from './queue-state.js';

export type Edit = (state: QueueState) => QueueState;

export interface QueueStore {
  /** The stored state, with the edits that have not been saved. */
  readonly state: QueueState;
  /** Saves an edit. Rejects with STORAGE_FAILED, and undoes the edit, if it cannot be saved. */
  save(edit: Edit): Promise<void>;
  /**
   * Like `save`, but keeps an edit that cannot be saved, and saves it with the next one. The queue can then drain even if storage
   * is full.
   */
  record(edit: Edit): Promise<void>;
  /** Reads what other windows have saved. */
  reload(): Promise<void>;
}

export interface QueueStoreHooks {
  changed(): void;
  /** Frees some storage, if possible. */
  makeRoom(): Promise<unknown>;
  report(error: ClientError): void;
}

interface Unsaved {
  readonly edit: Edit;
  readonly isKept: boolean;
  readonly settle: (error: ClientError | null) => void;
}

export function openQueueStore({ storage, lock }: OfflinePorts, key: string, hooks: QueueStoreHooks): QueueStore {
  let stored = EMPTY;
  let state = EMPTY;
  let unsaved: Unsaved[] = [];
  let isSaving = false;
  let isDue = false;

  const applied = (edits: readonly Unsaved[]): QueueState => edits.reduce((before, { edit }) => edit(before), stored);

  const take = (edits: Unsaved[]): void => {
    isDue = false;
    edits.push(...unsaved);
  };

  /** Saves `edits`, which is filled only once the stored state has been read. */
  const write = async (edits: Unsaved[]): Promise<void> => {
    const text = await storage.getItem(key);
    take(edits);
    const read = readQueue(text);
    stored = read.state;
    const edited = applied(edits);
    if (edited === stored && !read.isDamaged) return;
    const put = async (at: string, value: string): Promise<unknown> => storage.setItem(at, value);
    await put(key, textOf(edited)).catch(() => hooks.makeRoom().then(() => put(key, textOf(edited))));
    stored = edited;
    if (!read.isDamaged) return;
    await put(`${key}.damaged`, String(text)).catch(() => {});
    hooks.report(new ClientError('STORAGE_FAILED', `the stored queue was damaged, and changes may be lost: see ${key}.damaged`));
  };

  const saveAll = async (): Promise<void> => {
    isSaving = true;
    while (isDue) {
      const edits: Unsaved[] = [];
      const error = await (lock ? lock(key, () => write(edits)) : write(edits)).then(
        () => null,
        (cause) => new ClientError('STORAGE_FAILED', `cannot save the offline queue: ${cause && cause.message}`),
      );
      if (error && edits.length === 0) take(edits);
      unsaved = [...edits.filter(({ isKept }) => error && isKept), ...unsaved.slice(edits.length)];
      state = applied(unsaved);
      edits.forEach(({ isKept, settle }) => settle(isKept ? null : error));
      hooks.changed();
    }
    isSaving = false;
  };

  const add = (edit: Edit, isKept: boolean): Promise<void> =>
    new Promise((resolve, reject) => {
      unsaved.push({ edit, isKept, settle: (error) => (error ? reject(error) : resolve()) });
      state = edit(state);
      isDue = true;
      if (!isSaving) void saveAll();
    });

  return {
    get state() {
      return state;
    },
    save: (edit) => add(edit, false),
    record: (edit) => add(edit, true),
    reload: () => add((same) => same, false).catch(() => {}),
  };
}
