/** Logs each failed request with its circumstances, so that a run of hours need not be repeated to explain one. */
import type { StallMonitor } from '../../test/support/stall-monitor.js';

export interface SentRequest {
  /** The method, the path and the host. */
  readonly what: string;
  /** In ms since the Unix epoch, as in the hosts' logs. */
  readonly sentMs: number;
  /** The fault in progress and its stage, such as `kill b, returning`. */
  readonly fault: string | null;
}

export class FailureLog {
  readonly #reasons: Promise<string>[] = [];

  constructor(
    private readonly monitor: Pick<StallMonitor, 'stallsIn'>,
    private readonly log: (line: string) => void,
  ) {}

  /** A stall of the machine explains a failure, but the failure still counts. */
  add(failure: string, { what, sentMs, fault }: SentRequest, failedMs = Date.now()): void {
    const reason = this.monitor.stallsIn({ fromMs: sentMs, toMs: failedMs }).then((stalls) => {
      const causes = [...new Set(stalls.map(({ cause }) => cause))].toSorted().join(' and ');
      const text = `${failure} [${fault ?? 'no fault'}; ${causes || 'no'} stall]`;
      this.log(`${new Date(sentMs).toISOString()} ${what} failed after ${failedMs - sentMs} ms: ${text}`);
      return text;
    });
    // `reasons` reports a failure of the monitor.
    reason.catch(() => {});
    this.#reasons.push(reason);
  }

  reasons(): Promise<string[]> {
    return Promise.all(this.#reasons);
  }
}
