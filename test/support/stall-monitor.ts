/**
 * Tells a stalled machine from a stalled product. An idle process, which shares no event loop with the tests or the cluster,
 * notices five kinds of slowdown:
 * - `steal`: a core waited for the hypervisor.
 * - `pause`: its own timer fired late although it did not wait for a core, as when the whole machine is paused.
 * - `disk`: its own sync of one byte was slow.
 * - `read`: its own uncached read was slow. A brief stall of the disk can fall between two syncs, and still block the page faults of
 *   every host on the machine.
 * - `cpu`: one of the test's processes was runnable, but had to wait for a core. Timers miss this, because Linux wakes an idle
 *   process promptly even on a saturated machine.
 *
 * The product can cause all of these except `steal`, with a retry storm or with its own writes. So a slowdown is a *stall* only if
 * the test's processes were calm at the time. It is not enough that other processes were busy, since in CI they always are.
 *
 * The test's processes are this process and its descendants, including orphans and those in other namespaces. Only Linux provides
 * these measurements, so other systems have no stalls.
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
  readonly cause: 'steal' | 'pause' | 'disk' | 'read' | 'cpu';
  /** For `cpu`, the pids of the processes that waited. For `steal`, the numbers of the cores. */
  readonly starved?: readonly number[];
}

/** A slowdown that the test's processes may have caused. */
export interface OwnSlowdown extends Stall {
  readonly reason: string;
}

/** Running totals. Only their differences have a meaning. */
export interface Usage {
  readonly atMs: number;
  /** All CPU time that no foreign process is known to have used. */
  readonly ownCpuMs: number;
  readonly foreignCpuMs: number;
  /** Disk reads and writes. A write counts when it enters the page cache. */
  readonly ownBytes: number;
  readonly foreignBytes: number;
  /** What the machine has sent to its disks, or requested from them. */
  readonly diskBytes: number;
}

interface Report {
  readonly usage: Usage;
  readonly slowdowns: readonly Stall[];
}

/** The monitor reports a stall at most this long after it began, unless the monitor is stalled too. */
const NOTICED_WITHIN_MS = 500;
/** CPU time is counted in steps of 10 ms, so a shorter window would measure noise. */
const WINDOW_MS = 500;
/** Calm processes use at most this many cores... */
const CALM_CORES = 0.5;
/** ...and hardly more than they did in the quietest quarter of the recent past, because busy neighbors can hold a storm below that. */
const USUAL = { overMs: 10_000, quantile: 0.25, extraCores: 0.15 };
/** Linux may keep a write in the page cache for this long. */
const WRITE_BACK_MS = 35_000;
/** A disk may still be busy with what it was sent this long before a slowdown. */
const DISK_QUEUE_MS = 1_000;
/** Too little to keep a working disk busy for as long as a slowdown takes. */
const CALM_BYTES = 8_000_000;
/** More traffic is harmless if it is at most this fraction of the foreign traffic. */
const CALM_DISK_SHARE = 0.1;

/**
 * Returns why the test's processes may have caused a slowdown, or null if they cannot have.
 * @param history oldest first, and ending with the report of the slowdown
 */
export function ownPartIn({ cause, fromMs }: Stall, history: readonly Usage[]): string | null {
  if (cause === 'steal') return null;
  const last = history.at(-1)!;
  const at = (ms: number): Usage => history.findLast(({ atMs }) => atMs <= ms) ?? history[0]!;
  const coresIn = (from: Usage, to: Usage): number => (to.ownCpuMs - from.ownCpuMs) / Math.max(1, to.atMs - from.atMs);

  const first = at(Math.min(fromMs, last.atMs - WINDOW_MS));
  const earlier = history
    .filter(({ atMs }) => atMs <= first.atMs && atMs >= Math.max(first.atMs - USUAL.overMs, history[0]!.atMs + WINDOW_MS))
    .map((usage) => coresIn(at(usage.atMs - WINDOW_MS), usage))
    .toSorted((a, b) => a - b);
  const usualCores = Math.max(0, earlier[Math.floor(earlier.length * USUAL.quantile)] ?? 0);
  const cores = coresIn(first, last);
  if (cores > Math.min(CALM_CORES, usualCores + USUAL.extraCores))
    return `the test used ${cores.toFixed(2)} cores, after ${usualCores.toFixed(2)} when it was calm`;
  // A process can also wait because of its own CPU quota or affinity.
  if (cause === 'cpu' && last.foreignCpuMs - first.foreignCpuMs < CALM_CORES * (last.atMs - first.atMs))
    return 'no other process was busy';

  const since = at(fromMs - WRITE_BACK_MS);
  const [ownBytes, foreignBytes] = [last.ownBytes - since.ownBytes, last.foreignBytes - since.foreignBytes];
  const diskBytes = last.diskBytes - at(fromMs - DISK_QUEUE_MS).diskBytes;
  if (Math.min(ownBytes, diskBytes) <= CALM_BYTES || ownBytes <= CALM_DISK_SHARE * foreignBytes) return null;
  return `the test had read or written ${Math.round(ownBytes / 1e6)} MB, and other processes ${Math.round(foreignBytes / 1e6)} MB`;
}

const overlapping = <One extends Period>(periods: readonly One[], { fromMs, toMs }: Period): One[] =>
  periods.filter((one) => one.fromMs <= toMs && one.toMs >= fromMs);

export class StallMonitor {
  readonly #stalls: Stall[] = [];
  readonly #ownSlowdowns: OwnSlowdown[] = [];
  readonly #history: Usage[] = [];

  private constructor(private readonly child: ChildProcess | null) {
    // Each caller that waits for a report adds a listener.
    child?.setMaxListeners(0).on('message', (report: Report) => this.#record(report));
  }

  /** Starts a monitor, which exits with this process. */
  static async start(): Promise<StallMonitor> {
    if (process.platform !== 'linux') return new StallMonitor(null);
    const child = fork(new URL('stall-monitor-process.mjs', import.meta.url), [tmpdir()], { execArgv: [] });
    const monitor = new StallMonitor(child);
    await nextReport(child);
    child.unref();
    child.channel!.unref();
    return monitor;
  }

  /** @throws TypeError unless the system is Linux */
  get pid(): number {
    return this.child!.pid!;
  }

  stop(): void {
    this.child?.kill('SIGKILL');
  }

  /**
   * Returns the stalls that overlap a period, which may overlap each other. Waits until the monitor has reported on all of it.
   * @throws Error if the monitor has exited
   */
  async stallsIn(period: Period): Promise<Stall[]> {
    while (this.child !== null && this.#history.at(-1)!.atMs < period.toMs + NOTICED_WITHIN_MS) await nextReport(this.child);
    return this.reportedIn(period).stalls;
  }

  /** Returns what the monitor has reported about a period so far. */
  reportedIn(period: Period): { stalls: Stall[]; ownSlowdowns: OwnSlowdown[] } {
    return { stalls: overlapping(this.#stalls, period), ownSlowdowns: overlapping(this.#ownSlowdowns, period) };
  }

  #record({ usage, slowdowns }: Report): void {
    this.#history.push(usage);
    for (const slowdown of slowdowns) {
      const reason = ownPartIn(slowdown, this.#history);
      if (reason === null) this.#stalls.push(slowdown);
      else this.#ownSlowdowns.push({ ...slowdown, reason });
    }
    while (this.#history[0]!.atMs < usage.atMs - 2 * WRITE_BACK_MS) this.#history.shift();
  }
}

async function nextReport(child: ChildProcess): Promise<void> {
  await once(child, 'message', { signal: AbortSignal.timeout(120_000) }).catch((cause: unknown) => {
    throw new Error('the stall monitor has stopped reporting', { cause });
  });
}
