/** Runs seeds in a pool of worker threads. If a seed hangs, its worker is terminated and the seed is reported as failed. */
import { isDeepStrictEqual } from 'node:util';
import { parentPort, Worker } from 'node:worker_threads';
import { config } from 'rxjs';
import type { Operation, Violation } from '@app/history';
import { simulate, type SimulationOptions } from './simulation.js';

export interface SeedRun {
  readonly seed: number;
  readonly options: SimulationOptions;
}

/** The result of one seed. `history` is empty unless there are violations. */
export interface SeedReport {
  readonly seed: number;
  readonly violations: readonly Pick<Violation, 'rule' | 'what' | 'operations'>[];
  readonly operations: number;
  readonly faults: number;
  readonly virtualMs: number;
  readonly traceHash: string;
  readonly coverage: Readonly<Record<string, number>>;
  readonly history: readonly Operation[];
}

export interface PoolOptions {
  readonly runs: readonly SeedRun[];
  readonly workerCount: number;
  /** The program that workers run. It must call serveSeeds() in a worker. */
  readonly script: URL;
  readonly onSeed: (report: SeedReport, run: SeedRun) => void;
}

/** Every 25th seed runs twice, and both runs must be identical. */
const TWICE_EVERY = 25;
/** In CPU time of the worker, because a run with a low priority can wait for the processor for minutes. */
const HUNG_AFTER_MS = 180_000;
const WATCH_EVERY_MS = 1_000;

const brokenInvariant = (what: string): SeedReport['violations'][number] => ({ rule: 'broken-invariant', what, operations: [] });

function reportOf({ seed, options }: SeedRun): SeedReport {
  const { violations, operations, faults, virtualMs, coverage, history, traceHash } = simulate(seed, options);
  const found: SeedReport['violations'][number][] = [...violations];
  const counts = { ...coverage };
  if (seed % TWICE_EVERY === 0) {
    const again = simulate(seed, options);
    counts['seed run twice'] = 1;
    if (!isDeepStrictEqual([again.traceHash, again.coverage, again.history], [traceHash, coverage, history]))
      found.push(brokenInvariant(`two runs differ: trace ${traceHash}, then ${again.traceHash}`));
  }
  return {
    seed,
    violations: found,
    operations,
    faults,
    virtualMs,
    traceHash,
    coverage: counts,
    history: found.length === 0 ? [] : history,
  };
}

/** Runs in a worker: simulates each seed it receives, and posts the report. */
export function serveSeeds(): void {
  // Errors are routine here, and capturing their stack traces is most of their cost.
  Error.stackTraceLimit = 0;
  // RxJS reports an unhandled error in a later iteration of the event loop, so the report waits for that iteration.
  const unhandledErrors: unknown[] = [];
  config.onUnhandledError = (error) => unhandledErrors.push(error);
  parentPort!.on('message', (run: SeedRun) => {
    const report = reportOf(run);
    setTimeout(() => {
      const violations = unhandledErrors
        .splice(0)
        .map((error) => brokenInvariant(`unhandled error in an Observable: ${String(error)}`));
      parentPort!.postMessage({ ...report, violations: [...report.violations, ...violations] });
    }, 1);
  });
}

/** Calls `onHung` once the worker has used `limitMs` more of CPU time. Returns a function that stops watching. */
export function watchForHang(worker: Worker, limitMs: number, onHung: () => void): () => void {
  let startMs: number | undefined;
  let isWatching = true;
  const stop = (): void => {
    isWatching = false;
    clearInterval(timer);
  };
  const check = ({ user, system }: NodeJS.CpuUsage): void => {
    const usedMs = (user + system) / 1_000;
    startMs ??= usedMs;
    if (!isWatching || usedMs - startMs < limitMs) return;
    stop();
    onHung();
  };
  // The call fails only if the worker is not running, and the pool handles that case.
  const timer = setInterval(() => void worker.cpuUsage().then(check, () => {}), Math.min(limitMs, WATCH_EVERY_MS));
  return stop;
}

export function runSeeds({ runs, workerCount, script, onSeed }: PoolOptions): Promise<void> {
  let next = 0;
  const runWorker = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const worker = new Worker(script);
      let run: SeedRun;
      let stopWatching = (): void => {};
      const sendNext = (): void => {
        stopWatching();
        if (next === runs.length) return void worker.terminate().then(() => resolve());
        run = runs[next++]!;
        stopWatching = watchForHang(worker, HUNG_AFTER_MS, () => {
          const violations = [brokenInvariant(`hangs: not finished after ${HUNG_AFTER_MS / 1_000} s of CPU time`)];
          onSeed(
            { seed: run.seed, violations, operations: 0, faults: 0, virtualMs: 0, traceHash: '', coverage: {}, history: [] },
            run,
          );
          void worker.terminate().then(() => runWorker().then(resolve, reject));
        });
        worker.postMessage(run);
      };
      worker.on('message', (report: SeedReport) => {
        onSeed(report, run);
        sendNext();
      });
      worker.on('error', (error) => {
        stopWatching();
        reject(error);
      });
      sendNext();
    });
  return Promise.all(Array.from({ length: Math.min(workerCount, runs.length) }, runWorker)).then(() => undefined);
}
