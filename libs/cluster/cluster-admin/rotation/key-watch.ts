/** Observes the keys of all gateways and store nodes, so that a rotation can wait until a stage has taken effect everywhere. */
import type { ProcessKeys } from '@app/admin-api';
import { waitUntil } from '@app/runtime';
import { CommandError } from '@app/terminal';
import type { Clock } from '@app/time';
import type { AdminConnection } from '../admin-call.js';
import type { ProcessRecord } from '../cluster-file.js';
import { POLL_TIMEOUT_MS } from '../poll-processes.js';

export type WatchClock = Pick<Clock, 'monotonicMs' | 'after'>;

const POLL_EVERY_MS = 200;
/** A process is skipped only after this long without a response, because a process that is merely slow still serves requests. */
const UNREACHABLE_AFTER_MS = 5_000;
const STAGE_TIMEOUT_MS = 60_000;

/** The keys of the processes that responded, by process name. */
export type KeysByProcess = ReadonlyMap<string, ProcessKeys>;

export class KeyWatch {
  readonly #silentSinceMs = new Map<string, number>();

  constructor(
    private readonly cluster: AdminConnection,
    private readonly clock: WatchClock,
  ) {}

  /** The processes that did not respond to the last poll. */
  get unreachable(): string[] {
    return [...this.#silentSinceMs.keys()].toSorted();
  }

  /**
   * Polls until every reachable process has responded and `problemOf` returns null.
   * @throws CommandError with the last problem after 60 seconds, or if no process responds
   */
  until(problemOf: (keys: KeysByProcess) => string | null): Promise<KeysByProcess> {
    const { clock } = this;
    const check = async (): Promise<KeysByProcess | string> => {
      const keys = await this.#poll();
      const nowMs = clock.monotonicMs();
      const slow = [...this.#silentSinceMs].find(([, sinceMs]) => nowMs - sinceMs < UNREACHABLE_AFTER_MS);
      if (slow !== undefined) return `${slow[0]} responds only intermittently`;
      if (keys.size === 0) throw new CommandError('no gateway or store node responds: run triptych status');
      return problemOf(keys) ?? keys;
    };
    return waitUntil(check, {
      intervalMs: POLL_EVERY_MS,
      timeoutMs: STAGE_TIMEOUT_MS,
      clock,
      onTimeout: (problem) => {
        throw new CommandError(`${problem}. The cluster still works: fix the cause, and run the rotation again`);
      },
    });
  }

  async #poll(): Promise<KeysByProcess> {
    const processes = (await this.cluster.status()).processes.filter(({ role }) => role === 'gateway' || role === 'store');
    const before = new Map(this.#silentSinceMs);
    const beganMs = this.clock.monotonicMs();
    const responses = await Promise.all(processes.map((process) => this.#keysOf(process)));
    const keys = new Map<string, ProcessKeys>();
    this.#silentSinceMs.clear();
    for (const [index, { name, state }] of processes.entries()) {
      const response = responses[index];
      if (response) keys.set(name, response);
      else this.#silentSinceMs.set(name, state === 'exited' ? -Infinity : (before.get(name) ?? beganMs));
    }
    return keys;
  }

  async #keysOf(process: ProcessRecord): Promise<ProcessKeys | null> {
    try {
      return await this.cluster.admin<ProcessKeys>(process, { method: 'GET', path: 'keys', timeoutMs: POLL_TIMEOUT_MS });
    } catch (error) {
      // In production, where `pid` is null, every listed process has this route, and 404 means that the process has just left.
      const { status } = ((error as Error).cause ?? {}) as { readonly status?: number };
      if (status !== 404 || process.pid === null) return null;
      throw new CommandError(`${process.name} runs a release that cannot rotate keys: upgrade it first`, { cause: error });
    }
  }
}
