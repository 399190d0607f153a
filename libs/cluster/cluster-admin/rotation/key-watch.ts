/** Observes the keys of all gateways and store nodes, so that a rotation can wait until a stage has taken effect everywhere. */
import { ADMIN_API, callTo, type ProcessKeys } from '@app/admin-api';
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
/** An application's code controls the responses of its replicas, so they can delay a stage, but cannot fail it. */
const REPLICA_TIMEOUT_MS = 30_000;

/** The keys of the processes that responded, by process name. */
export type KeysByProcess = ReadonlyMap<string, ProcessKeys>;

export class KeyWatch {
  readonly #silentSinceMs = new Map<string, number>();
  readonly #replicas = new Set<string>();
  readonly #skipped = new Set<string>();

  constructor(
    private readonly cluster: AdminConnection,
    private readonly clock: WatchClock,
  ) {}

  /** The processes that did not respond to the last poll, and the replicas that did not apply a stage. */
  get unreachable(): string[] {
    return [...new Set([...this.#silentSinceMs.keys(), ...this.#skipped])].toSorted();
  }

  /**
   * Polls until every reachable process has responded and `problemOf` returns null. The result omits replicas.
   * @throws CommandError with the last problem after 60 seconds, or if no process responds
   */
  until(problemOf: (keys: KeysByProcess) => string | null): Promise<KeysByProcess> {
    const { clock } = this;
    const beganMs = clock.monotonicMs();
    const check = async (): Promise<KeysByProcess | string> => {
      const polled = [...(await this.#poll())];
      const keys = new Map(polled.filter(([name]) => !this.#replicas.has(name)));
      const nowMs = clock.monotonicMs();
      const slow = [...this.#silentSinceMs].flatMap(([name, sinceMs]) => (nowMs - sinceMs < UNREACHABLE_AFTER_MS ? name : []));
      const slowMember = slow.find((name) => !this.#replicas.has(name));
      if (slowMember !== undefined) return `${slowMember} responds only intermittently`;
      if (keys.size === 0) throw new CommandError('no gateway or store node responds: run triptych status');
      const problem = problemOf(keys);
      if (problem !== null) return problem;
      const agrees = (name: string, response: ProcessKeys): boolean => {
        try {
          return keys.has(name) || problemOf(new Map(keys).set(name, response)) === null;
        } catch {
          return false;
        }
      };
      const behind = [...slow, ...polled.flatMap(([name, response]) => (agrees(name, response) ? [] : name))];
      const awaited = behind.find((name) => !this.#skipped.has(name));
      if (awaited !== undefined && nowMs - beganMs < REPLICA_TIMEOUT_MS) return `the changed keys have not reached ${awaited}`;
      for (const name of behind) this.#skipped.add(name);
      return keys;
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
    for (const [index, { name, state, replicaOf }] of processes.entries()) {
      if (replicaOf !== undefined) this.#replicas.add(name);
      const response = responses[index];
      if (response) keys.set(name, response);
      else this.#silentSinceMs.set(name, state === 'exited' ? -Infinity : (before.get(name) ?? beganMs));
    }
    return keys;
  }

  async #keysOf(process: ProcessRecord): Promise<ProcessKeys | null> {
    try {
      return await this.cluster.admin(process, callTo(ADMIN_API.keys, { timeoutMs: POLL_TIMEOUT_MS }));
    } catch (error) {
      // In production, where `pid` is null, every listed process has this route, and 404 means that the process has just left.
      const { status } = ((error as Error).cause ?? {}) as { readonly status?: number };
      if (status !== 404 || process.pid === null) return null;
      throw new CommandError(`${process.name} runs a release that cannot rotate keys: upgrade it first`, { cause: error });
    }
  }
}
