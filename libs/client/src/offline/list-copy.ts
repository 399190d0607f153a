/** Keeps the device's copy of one list current, so that a change is based on what the user sees. */
import type { ClientParts } from '../client.js';
import { idOf, isSameList } from '../core/followed-list.js';
import type { Cancel } from '../core/index.js';
import { shapeOf } from '../list-shape.js';
import type { AbortSignalLike } from '../platform.js';
import type { KnownLists, Reading } from './known-lists.js';
import type { ShownChange } from './overlay.js';

/** For this long after a list is opened, a read of the whole list waits for the stream, which supplies the list's version. */
const FIRST_STEP_MS = 1_000;
/** How long an acknowledged change may take to appear in the followed list, for each state of the stream. */
const SHOWN_MS: Readonly<Record<string, number>> = { live: 5_000, polling: 20_000 };

export interface ListCopy {
  readonly known: KnownLists;
  /** Sends a request, and stores the entries that `readingOf` extracts from the result. */
  readonly callAndStore: <Result>(call: () => Promise<Result>, readingOf: (result: Result) => Reading) => Promise<Result>;
  /** Shows an acknowledged change until the followed list does. */
  readonly acknowledge: (change: ShownChange) => void;
}

/**
 * @param signal stops following the list
 * @param notify called whenever the copy may have changed
 */
export function openListCopy(
  { listOf, ports: { clock }, board }: ClientParts,
  name: string,
  known: KnownLists,
  signal: AbortSignalLike,
  notify: () => void,
): ListCopy {
  const { methods, path, written } = listOf(name);
  const { isItemwise } = shapeOf(name);
  if (known.loading) void known.loading.then(notify);
  let isStreamed = false;
  let endWait!: () => void;
  const firstStep = new Promise<void>((resolve) => (endWait = resolve));
  const timers = new Set<Cancel>([endWait, clock.after(FIRST_STEP_MS, endWait)]);
  signal.addEventListener('abort', () => timers.forEach((cancel) => cancel()));
  if (!isItemwise)
    methods.follow(() => {}, {
      signal,
      onStep(list, step) {
        isStreamed = !!list;
        if (list) known.sawStep(list, step);
        else if (known.followed && isSameList(known.followed.items, step.items)) known.read(step.items, false);
        else known.sawList(step.items);
        endWait();
        notify();
      },
    });

  return {
    known,
    async callAndStore(call, readingOf) {
      const { revision } = known;
      const result = await call();
      const reading = readingOf(result);
      if (revision === known.revision) known.read(reading, isStreamed);
      notify();
      if (!(reading instanceof Map) && (board.followed.get(path) || 'off') !== 'off') await firstStep;
      await known.save();
      return result;
    },
    acknowledge(change) {
      if (isItemwise) {
        // A read that is in progress may still return the previous value.
        known.revision++;
        known.unconfirmed.delete(idOf(change));
        return known.remember(idOf(change), change.entry || null);
      }
      const expire = (waitedMs: number): void => {
        if (!known.isAwaited(change) || signal.aborted) return;
        const limitMs = SHOWN_MS[board.followed.get(path)!];
        if (limitMs && waitedMs >= limitMs) {
          known.forget(change);
          return notify();
        }
        const cancel = clock.after(1_000, () => {
          timers.delete(cancel);
          expire(limitMs ? waitedMs + 1_000 : 0);
        });
        timers.add(cancel);
      };
      known.acknowledge(change);
      expire(0);
      written(idOf(change), !!change.entry);
    },
  };
}
