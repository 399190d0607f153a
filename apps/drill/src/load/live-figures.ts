/** Per-second measurements of each client population, for display during a run. The verdict uses the samples instead. */
import type { Sample } from './sample.js';

export interface LiveFigures {
  /** 'devices', or the index of a zone. */
  readonly population: string;
  readonly done: number;
  readonly failed: number;
  /** Latencies of the successful operations. NaN if there were none. */
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
}

/** One generator's results for one population. Percentiles cannot be merged, so it holds the raw latencies of successes. */
export interface LiveBatch {
  readonly population: string;
  readonly latenciesMs: readonly number[];
  readonly failed: number;
}

export class LiveCounts {
  #latencies = new Map<string, number[]>();
  #failed = new Map<string, number>();

  add({ device, zone, ok, dueMs, endMs }: Sample): void {
    const population = device === 'roaming' ? 'devices' : String(zone);
    if (!this.#latencies.has(population)) this.#latencies.set(population, []);
    if (ok) this.#latencies.get(population)!.push(endMs - dueMs);
    else this.#failed.set(population, (this.#failed.get(population) ?? 0) + 1);
  }

  take(): LiveBatch[] {
    const batches = [...this.#latencies].map(([population, latenciesMs]) => ({
      population,
      latenciesMs,
      failed: this.#failed.get(population) ?? 0,
    }));
    this.#latencies = new Map();
    this.#failed = new Map();
    return batches;
  }
}

export function liveFiguresOf(batches: readonly LiveBatch[]): LiveFigures[] {
  const figures = [...Map.groupBy(batches, ({ population }) => population)].map(([population, parts]) => {
    const latencies = parts.flatMap(({ latenciesMs }) => latenciesMs).sort((a, b) => a - b);
    const failed = parts.reduce((sum, part) => sum + part.failed, 0);
    return {
      population,
      done: latencies.length + failed,
      failed,
      p50Ms: percentile(latencies, 50),
      p99Ms: percentile(latencies, 99),
      p999Ms: percentile(latencies, 99.9),
    };
  });
  return figures.sort((a, b) => a.population.localeCompare(b.population));
}

/** Returns the nearest-rank percentile of an ascending array, or NaN if the array is empty. */
export function percentile(sorted: readonly number[], percent: number): number {
  return sorted[Math.max(0, Math.ceil((percent * sorted.length) / 100 - 1e-9) - 1)] ?? NaN;
}
