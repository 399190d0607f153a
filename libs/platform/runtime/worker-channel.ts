/** The messages between the supervisor of a host and its workers (apps/server/src/workers), and a worker's end of the channel. */
import type { Cancel } from '@app/time';

/** The parameters that a worker receives before it starts. */
export interface WorkerParameters {
  /** The number of workers that the host is configured to run. */
  readonly count: number;
  /** Whether the gateway opens the HTTP port only once it is ready, because other workers can serve meanwhile. */
  readonly listensWhenReady: boolean;
}

/** The callers whose usage has changed, with a count for each. */
export type CallerCounts = readonly (readonly [caller: string, count: number])[];

export interface WorkerMessages {
  /**
   * From the supervisor. The worker responds with a `reply` that has the same id. The reply to `store members` is a JSON array of
   * the names of the members, including those that are joining or leaving.
   */
  readonly ask: {
    readonly id: number;
    readonly question: 'ping' | 'store members' | `${'store' | 'gateway'} ${'metrics' | 'obstacle' | 'pod obstacle'}`;
  };
  readonly reply: { readonly id: number; readonly text: string | null };
  /** From the supervisor, whenever a worker starts to listen or exits. */
  readonly siblings: { readonly pids: readonly number[] };
  /** From a gateway that listens, when its readiness has changed. */
  readonly readiness: { readonly isReady: boolean };
  /** From the supervisor to a gateway that listens: whether it should leave the HTTP port to the other workers. */
  readonly withdraw: { readonly isWithdrawn: boolean };
  /** From the supervisor to the first worker, if an operator has cancelled the change to `WorkerParameters.count` workers. */
  readonly 'resize-cancelled': object;
  /** From a worker to all the others: its requests since the last message, and its open event streams. */
  readonly usage: {
    readonly pid: number;
    readonly limit: string;
    readonly requests: CallerCounts;
    readonly streams: CallerCounts;
  };
}

export type WorkerMessage = {
  [Type in keyof WorkerMessages]: { readonly type: Type } & WorkerMessages[Type];
}[keyof WorkerMessages];

export interface WorkerChannel extends WorkerParameters {
  /** Drops the message if the supervisor has exited. */
  send(message: WorkerMessage): void;
  on<Type extends keyof WorkerMessages>(type: Type, listener: (message: WorkerMessages[Type]) => void): Cancel;
}

/** Holds the `WorkerParameters` as JSON. A variable also reaches a team's application, which has its own copy of this module. */
export const WORKER_VARIABLE = 'TRIPTYCH_SUPERVISED';

/** They share one listener of the process, because Node prints a warning for more than ten. */
const listeners = new Set<(message: WorkerMessage) => void>();
const dispatch = (message: WorkerMessage): void => listeners.forEach((listener) => listener(message));

/** Returns null unless this process is one of several workers of a host. */
export function workerChannel(): WorkerChannel | null {
  const parameters = process.env[WORKER_VARIABLE];
  if (parameters === undefined || process.send === undefined) return null;
  return {
    ...(JSON.parse(parameters) as WorkerParameters),
    send: (message) => void process.send!(message, () => {}),
    on(type, listener) {
      const filtered = (message: WorkerMessage): void => {
        if (message.type === type) listener(message as never);
      };
      if (listeners.size === 0) process.on('message', dispatch);
      listeners.add(filtered);
      return () => {
        if (listeners.delete(filtered) && listeners.size === 0) process.off('message', dispatch);
      };
    },
  };
}

/** Handles one kind of request from the supervisor. */
export const respondTo = (
  channel: WorkerChannel,
  asked: WorkerMessages['ask']['question'],
  respond: () => string | null | Promise<string | null>,
): Cancel =>
  channel.on('ask', ({ id, question }) => {
    if (question === asked) void Promise.resolve(respond()).then((text) => channel.send({ type: 'reply', id, text }));
  });
