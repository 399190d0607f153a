/** What a simulated run has observed so far. All the clusters of a run share one record. */
import { assert } from '@app/contracts';
import { HistoryRecorder, type Violation } from '@app/history';
import type { SimClock } from '@app/time';
import type { SeedProfile } from './seed-profile.js';
import type { SimulationResult } from './simulation-result.js';

export interface RunLength {
  readonly operations: number;
  readonly faults: number;
  readonly virtualMs: number;
}

/** Every seed runs at least this long. */
export const SHORTEST_RUN: RunLength = { operations: 300, faults: 5, virtualMs: 60_000 };
const MAX_HARM_MS = 10 * 60_000;

export class RunRecord {
  readonly history: HistoryRecorder;
  readonly coverage: Record<string, number> = {};
  readonly violations: Violation[] = [];
  /** False once recovery has begun. */
  isHarming = true;
  faultCount = 0;
  #hash = 0x811c9dc5;

  constructor(nowMs: () => number) {
    this.history = new HistoryRecorder(nowMs);
  }

  count(what: string, times = 1): void {
    this.coverage[what] = (this.coverage[what] ?? 0) + times;
  }

  /** Adds an event to the trace hash (FNV-1a). */
  trace(what: string): void {
    for (let i = 0; i < what.length; i++) this.#hash = Math.imul(this.#hash ^ what.charCodeAt(i), 0x01000193) >>> 0;
  }

  recordFault(fault: string): void {
    this.faultCount++;
    this.count(`fault: ${fault}`);
    this.trace(fault);
  }

  report(rule: Violation['rule'], what: string): void {
    this.violations.push({ rule, what, operations: [] });
  }

  /** Advances time until the run has the given length. */
  runFor(clock: SimClock, least: RunLength): void {
    const { operations } = this.history;
    const before = operations.length;
    clock.advance(least.virtualMs);
    assert(
      clock.runUntil(() => operations.length - before >= least.operations && this.faultCount >= least.faults, MAX_HARM_MS),
      `the run has only ${operations.length} operations and ${this.faultCount} faults`,
    );
  }

  /** Runs a simulation. An exception counts as a violation. */
  attempt(simulation: () => void): void {
    try {
      simulation();
    } catch (error) {
      this.report('broken-invariant', (error as Error).stack ?? String(error));
    }
  }

  result(seed: number, profile: SeedProfile, virtualMs: number): SimulationResult {
    return {
      seed,
      profile,
      violations: this.violations,
      operations: this.history.operations.length,
      faults: this.faultCount,
      virtualMs,
      coverage: this.coverage,
      traceHash: this.#hash.toString(16).padStart(8, '0'),
      history: this.history.operations,
    };
  }
}
