/**
 * Runs seeds in worker threads. Each worker takes the next seed when it has finished one. If a seed hangs, its worker is terminated
 * and the seed reported as failed.
 */
import { parentPort, Worker, workerData } from 'node:worker_threads';
import { config } from 'rxjs';
import type { Operation, Violation } from '@app/history';
import { simulate, type SimulationOptions } from './simulation.js';

/** The result of one seed. `history` is empty unless there are violations. */
export interface SeedReport {
  readonly seed: number;
  readonly violations: readonly Pick<Violation, 'rule' | 'what' | 'operations'>[];
  readonly operations: number;
  readonly faults: number;
  readonly virtualMs: number;
  readonly coverage: Readonly<Record<string, number>>;
  readonly history: readonly Operation[];
}

export interface PoolOptions {
  readonly from: number;
  readonly count: number;
  readonly workerCount: number;
  readonly options: SimulationOptions;
  /** The program that workers run. It must call serveSeeds() in a worker. */
  readonly script: URL;
  readonly onSeed: (report: SeedReport) => void;
}

/** Every 25th seed runs twice, and must leave the same trace. */
export const TWICE_EVERY = 25;
const HUNG_AFTER_MS = 180_000;

const brokenInvariant = (what: string): SeedReport['violations'][number] => ({ rule: 'broken-invariant', what, operations: [] });

/** Simulates a seed, and every 25th seed twice. */
export function reportOf(seed: number, options: SimulationOptions = {}): SeedReport {
  const { violations, operations, faults, virtualMs, coverage, history, traceHash } = simulate(seed, options);
  const found: SeedReport['violations'][number][] = [...violations];
  const counts = { ...coverage };
  if (seed % TWICE_EVERY === 0) {
    const again = simulate(seed, options).traceHash;
    counts['seed run twice'] = 1;
    if (again !== traceHash) found.push(brokenInvariant(`two runs differ: trace ${traceHash}, then ${again}`));
  }
  return { seed, violations: found, operations, faults, virtualMs, coverage: counts, history: found.length === 0 ? [] : history };
}

/** Runs in a worker: simulates each seed it receives, and posts the report. */
export function serveSeeds(): void {
  // Errors are normal here, and most of their cost is a stack trace that nobody reads.
  Error.stackTraceLimit = 0;
  // RxJS throws an error without a subscriber in a later turn of the event loop, so the report has to wait for that.
  const unhandledErrors: unknown[] = [];
  config.onUnhandledError = (error) => unhandledErrors.push(error);
  parentPort!.on('message', (seed: number) => {
    const report = reportOf(seed, workerData as SimulationOptions);
    setTimeout(() => {
      const violations = unhandledErrors
        .splice(0)
        .map((error) => brokenInvariant(`unhandled error in an Observable: ${String(error)}`));
      parentPort!.postMessage({ ...report, violations: [...report.violations, ...violations] });
    }, 1);
  });
}

export function runSeeds({ from, count, workerCount, options, script, onSeed }: PoolOptions): Promise<void> {
  let next = from;
  const runWorker = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const worker = new Worker(script, { workerData: options });
      let seed = -1;
      let watchdog: NodeJS.Timeout;
      const sendNext = (): void => {
        clearTimeout(watchdog);
        if (next >= from + count) return void worker.terminate().then(() => resolve());
        seed = next++;
        watchdog = setTimeout(() => {
          const violations = [brokenInvariant(`hangs: not finished after ${HUNG_AFTER_MS / 1_000} s`)];
          onSeed({ seed, violations, operations: 0, faults: 0, virtualMs: 0, coverage: {}, history: [] });
          void worker.terminate().then(() => runWorker().then(resolve, reject));
        }, HUNG_AFTER_MS);
        worker.postMessage(seed);
      };
      worker.on('message', (report: SeedReport) => {
        onSeed(report);
        sendNext();
      });
      worker.on('error', (error) => {
        clearTimeout(watchdog);
        reject(error);
      });
      sendNext();
    });
  return Promise.all(Array.from({ length: Math.min(workerCount, count) }, runWorker)).then(() => undefined);
}
