/**
 * Tells a stalled machine from a stalled product. An idle process, which shares no event loop with the tests or the cluster,
 * records four kinds of stall:
 * - `timer`: its own timer fired late, as when the whole machine is paused.
 * - `disk`: its own sync of one byte was slow.
 * - `read`: its own uncached read was slow (Linux only). A brief stall of the disk can fall between two syncs, and still block the
 *   page faults of every host on the machine.
 * - `cpu`: the test's worker or one of its descendants was runnable, but had to wait for a core (Linux only). Timers miss this,
 *   because Linux wakes an idle process promptly even on a saturated machine.
 *
 * The machine's load average would be simpler, but it would excuse any outage on a busy machine. A process that is frozen, blocked
 * or waiting for a timeout does not wait for a core, and neither does one that spins while a core is free.
 */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { tmpdir } from 'node:os';

/** Times are in ms since the Unix epoch. */
export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface Stall extends Period {
  readonly cause: 'timer' | 'disk' | 'read' | 'cpu';
  /** For `cpu`: the pid of the process that waited for a core, or the name of a core that waited for the hypervisor. */
  readonly starved?: number | string;
}

/** The witness reports a stall at most this long after it began, unless the witness is stalled too. */
const NOTICED_WITHIN_MS = 500;

export class StallWitness {
  readonly #stalls: Stall[] = [];
  #reportedUntilMs = 0;

  private constructor(private readonly child: ChildProcess) {
    // Each caller that waits for a report adds a listener.
    child.setMaxListeners(0).on('message', ({ atMs, stalls }: { atMs: number; stalls: Stall[] }) => {
      this.#reportedUntilMs = atMs;
      this.#stalls.push(...stalls);
    });
  }

  /** Starts a witness, which exits with this process. */
  static async start(): Promise<StallWitness> {
    const child = fork(new URL('stall-witness-process.mjs', import.meta.url), [tmpdir()], { execArgv: [] });
    const witness = new StallWitness(child);
    await witness.#nextReport();
    child.unref();
    child.channel!.unref();
    return witness;
  }

  get pid(): number {
    return this.child.pid!;
  }

  /** The stalls that have been reported so far. */
  get stalls(): readonly Stall[] {
    return this.#stalls;
  }

  /**
   * Returns the stalls that overlap a period, which may overlap each other. Waits until the witness has reported on all of it.
   * @throws Error if the witness has exited
   */
  async stallsIn({ fromMs, toMs }: Period): Promise<Stall[]> {
    while (this.#reportedUntilMs < toMs + NOTICED_WITHIN_MS) await this.#nextReport();
    return this.#stalls.filter((stall) => stall.fromMs <= toMs && stall.toMs >= fromMs);
  }

  async #nextReport(): Promise<void> {
    await once(this.child, 'message', { signal: AbortSignal.timeout(120_000) }).catch((cause: unknown) => {
      throw new Error('the stall witness has stopped reporting', { cause });
    });
  }
}
