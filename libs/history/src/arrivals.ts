/** Derives, from the watermarks that regions reported, the time by which a write must have arrived in each region. */
import { lastEffectMs, type WriteOperation } from './history.js';

/** At `atMs`, `region` reported that it had every write that `from` acknowledged before `watermarkMs`. Both use the recorder's clock. */
export interface WatermarkSample {
  readonly region: string;
  readonly from: string;
  readonly atMs: number;
  readonly watermarkMs: number;
}

export class Arrivals {
  /** For each pair of regions, the samples that advanced the watermark, in order. */
  readonly #advances = new Map<string, WatermarkSample[]>();

  constructor(samples: readonly WatermarkSample[]) {
    for (const sample of samples.toSorted((a, b) => a.atMs - b.atMs)) {
      const key = `${sample.from} ${sample.region}`;
      const advances = this.#advances.get(key) ?? [];
      if (sample.watermarkMs > (advances.at(-1)?.watermarkMs ?? -Infinity)) advances.push(sample);
      this.#advances.set(key, advances);
    }
  }

  /**
   * Returns the time from which quorum reads in all the `regions` must reflect the write, or Infinity if they never must.
   * @param origins the regions whose earlier writes must have arrived too; by default, those that received an attempt of the write
   */
  arrivedMs(write: WriteOperation, regions: readonly string[], origins = write.regions ?? []): number {
    const acknowledgedMs = lastEffectMs(write);
    if (write.level === 'EACH_QUORUM' && write.regions?.length === 1) return acknowledgedMs;
    const times = regions.flatMap((region) =>
      origins.filter((from) => from !== region).map((from) => this.#coveredMs(from, region, acknowledgedMs)),
    );
    return Math.max(acknowledgedMs, ...times);
  }

  #coveredMs(from: string, region: string, acknowledgedMs: number): number {
    return this.#advances.get(`${from} ${region}`)?.find(({ watermarkMs }) => watermarkMs > acknowledgedMs)?.atMs ?? Infinity;
  }
}
