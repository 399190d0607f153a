/**
 * Lets the workers of a host apply a rate limit together. Each worker reports its callers' usage to the others, a few times
 * per second. Dividing the limit among the workers would be wrong, because a caller's connection reaches only one of them.
 */
import type { WorkerChannel } from '@app/runtime';
import type { Clock } from '@app/time';

const SHARE_AFTER_MS = 200;

export class SharedUsage {
  readonly #requests = new Map<string, number>();
  readonly #ownStreams = new Map<string, number>();
  readonly #changedStreams = new Set<string>();
  /** The open event streams of the other workers, by process id and caller. */
  readonly #otherStreams = new Map<number, Map<string, number>>();
  #isScheduled = false;

  /**
   * @param limit the name of the limit, which is the same in every worker
   * @param charge receives the requests that other workers have served
   */
  constructor(
    private readonly channel: Pick<WorkerChannel, 'send' | 'on'>,
    private readonly clock: Pick<Clock, 'after'>,
    private readonly limit: string,
    charge: (caller: string, requests: number) => void,
  ) {
    channel.on('usage', (usage) => {
      if (usage.limit !== limit) return;
      for (const [caller, requests] of usage.requests) charge(caller, requests);
      const streams = this.#otherStreams.get(usage.pid) ?? new Map<string, number>();
      this.#otherStreams.set(usage.pid, streams);
      for (const [caller, count] of usage.streams) setCount(streams, caller, count);
    });
    channel.on('siblings', ({ pids }) => {
      for (const pid of this.#otherStreams.keys()) if (!pids.includes(pid)) this.#otherStreams.delete(pid);
      // A worker that has just started knows none of this worker's streams.
      for (const [caller, count] of this.#ownStreams) this.setStreams(caller, count);
    });
  }

  addRequests(caller: string, requests: number): void {
    this.#requests.set(caller, (this.#requests.get(caller) ?? 0) + requests);
    this.#schedule();
  }

  setStreams(caller: string, count: number): void {
    setCount(this.#ownStreams, caller, count);
    this.#changedStreams.add(caller);
    this.#schedule();
  }

  otherStreamsOf(caller: string): number {
    return [...this.#otherStreams.values()].reduce((sum, streams) => sum + (streams.get(caller) ?? 0), 0);
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.clock.after(SHARE_AFTER_MS, () => {
      const streams = [...this.#changedStreams].map((caller) => [caller, this.#ownStreams.get(caller) ?? 0] as const);
      this.channel.send({ type: 'usage', pid: process.pid, limit: this.limit, requests: [...this.#requests], streams });
      this.#requests.clear();
      this.#changedStreams.clear();
      this.#isScheduled = false;
    });
  }
}

function setCount(counts: Map<string, number>, caller: string, count: number): void {
  if (count === 0) counts.delete(caller);
  else counts.set(caller, count);
}
