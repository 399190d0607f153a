/**
 * Decides when to send the queue, and makes sure that only one window does. Where the platform has no locks, the sending window
 * records a heartbeat in the queue, and another window takes over when the heartbeat stops.
 */
import { ClientError } from '../client-error.js';
import type { Cancel } from '../core/index.js';
import type { Edit, QueueStore } from './queue-store.js';
import type { RunEnvironment } from './run-environment.js';
import { SendRun } from './send-run.js';

const HEARTBEAT_MS = 1_000;
const TAKE_OVER_MS = 3_500;
const WATCH_MS = 250;
/** The pause after each failed run. */
const PAUSE_MS = [1_000, 2_000, 5_000, 10_000, 15_000] as const;

export interface SenderEnvironment extends Omit<RunEnvironment, 'state' | 'step' | 'madeMs'> {
  readonly store: QueueStore;
  readonly key: string;
  /** Identifies this window. */
  readonly window: string;
  readonly madeMs: Map<string, number>;
  /** Called after each run, with the error that interrupted it. */
  readonly ended: (error: ClientError | null) => void;
}

export interface Sender {
  readonly isDelayed: boolean;
  /** Starts a run unless one is in progress. Settles when that run ends. */
  send(): Promise<void>;
  /** Resolves when no run is in progress. */
  idle(): Promise<void>;
  /** Interrupts the current run, and runs a task while no window sends. The remaining changes are then delayed. */
  whilePaused<Result>(task: () => Promise<Result>): Promise<Result>;
}

export function makeSender(environment: SenderEnvironment): Sender {
  const { parts, store, key, window, offline, madeMs, signal, ended } = environment;
  const { clock } = parts.ports;
  let current: Promise<void> | null = null;
  let paused: Promise<unknown> | null = null;
  let failures = 0;
  let steps = 0;
  let cancelTimer: Cancel = () => {};
  signal.addEventListener('abort', () => cancelTimer());

  const isOurs = ({ sender } = store.state): boolean => !!sender && sender[0] === window;
  const stopped = (): ClientError => new ClientError('ABORTED', 'this window has stopped sending the queue');

  const step = async (edit: Edit): Promise<void> => {
    const sender = [window, ++steps] as const;
    await store.record((state) => (isOurs(state) ? { ...edit(state), sender } : edit(state)));
    if (signal.aborted || paused || !isOurs()) throw stopped();
  };

  /** Waits until no other window is sending. */
  const claim = async (): Promise<void> => {
    let seen = 'null';
    let seenMs = -Infinity;
    for (;;) {
      const stale = clock.monotonicMs() - seenMs >= TAKE_OVER_MS && seen;
      const sender = [window, ++steps] as const;
      await store.record((state) =>
        state.changes.length > 0 && (offline.lock || !state.sender || String(state.sender) === stale)
          ? { ...state, sender }
          : state,
      );
      if (signal.aborted) throw stopped();
      if (isOurs() || store.state.changes.length === 0) return;
      if (String(store.state.sender) !== seen) [seen, seenMs] = [String(store.state.sender), clock.monotonicMs()];
      await new Promise<void>((resolve) => clock.after(WATCH_MS, resolve));
    }
  };

  const asSender = async <Result>(task: () => Promise<Result>): Promise<Result> => {
    const beat = (): void => {
      cancelTimer = clock.after(HEARTBEAT_MS, () => {
        beat();
        step((same) => same).catch(() => {});
      });
    };
    try {
      await claim();
      if (!offline.lock) beat();
      return await task();
    } finally {
      cancelTimer();
      await store.record((state) => (isOurs(state) ? { ...state, sender: null } : state));
    }
  };

  const exclusively = <Result>(task: () => Promise<Result>): Promise<Result> =>
    offline.lock ? offline.lock(`${key}.sender`, () => asSender(task)) : asSender(task);
  const run = async (): Promise<void> => {
    if (isOurs()) await new SendRun({ ...environment, state: () => store.state, step }).run();
  };

  const sendAll = async (): Promise<void> => {
    cancelTimer();
    try {
      do await exclusively(run);
      while (store.state.changes.length > 0);
    } catch (error) {
      current = null;
      madeMs.clear();
      const pauseMs = PAUSE_MS[Math.min(failures++, PAUSE_MS.length - 1)]! * (1 - parts.ports.random() / 2);
      if (!signal.aborted) cancelTimer = clock.after(pauseMs, () => void send().catch(() => {}));
      ended(error as ClientError);
      throw error;
    }
    current = null;
    failures = 0;
    madeMs.clear();
    ended(null);
  };
  const send = (): Promise<void> =>
    signal.aborted ? Promise.reject(stopped()) : paused ? paused.then(send) : (current = current || sendAll());
  const idle: Sender['idle'] = async () => {
    if (current) await current.catch(() => {});
  };

  return {
    get isDelayed() {
      return failures > 0;
    },
    send,
    idle,
    whilePaused(task) {
      const result = (paused || idle()).then(() => {
        cancelTimer();
        madeMs.clear();
        return exclusively(task);
      });
      const resume = (): void => {
        if (paused !== pause) return;
        paused = null;
        send().catch(() => {});
      };
      const pause: Promise<void> = (paused = result.then(resume, resume));
      return result;
    },
  };
}
