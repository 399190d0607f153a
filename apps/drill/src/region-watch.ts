/**
 * Collects what the history check needs across regions. It samples the watermarks, which say when a write is due in another
 * region. While a region is down, it also reads every list in another region, so that no missing write escapes the check.
 */
import { readRegions } from '@app/cluster-admin';
import type { WatermarkSample } from '@app/history';
import { sleep, waitUntil } from '@app/runtime';
import type { FaultSpan } from './faults/fault-injector.js';
import { caughtUpAtMs } from './judge/region-figures.js';
import type { GeneratorCalls } from './load/generator-calls.js';
import type { LoadPlan } from './load/load-plan.js';
import { machineClock as clock } from './load/machine-clock.js';
import { targetsRegion } from './script/drill-script.js';
import type { DrilledRegion } from './target/regions.js';

const SAMPLE_EVERY_MS = 1_000;
const CATCH_UP_WITHIN_MS = 120_000;

export class RegionWatch {
  readonly samples: WatermarkSample[] = [];
  readonly #swept = new Set<FaultSpan>();
  readonly #stopped = new AbortController();

  /** Starts watching. `spans` grows as faults begin. */
  constructor(
    private readonly regions: readonly DrilledRegion[],
    private readonly plan: Pick<LoadPlan, 'regions'>,
    private readonly spans: readonly FaultSpan[],
    private readonly generator: Pick<GeneratorCalls, 'sweep'>,
  ) {
    for (const region of regions) void this.#watch(region);
  }

  stop(): void {
    this.#stopped.abort();
  }

  /** Resolves when every watermark has passed the present time, or after two minutes. The verdict reports the latter. */
  async untilCaughtUp(): Promise<void> {
    const nowMs = clock.monotonicMs();
    await waitUntil(() => caughtUpAtMs(this.samples, this.regions.length, nowMs) !== null, {
      intervalMs: SAMPLE_EVERY_MS,
      timeoutMs: CATCH_UP_WITHIN_MS,
      onTimeout: () => {},
      signal: this.#stopped.signal,
      onAbort: () => {},
    });
  }

  async #watch({ name: region, connection }: DrilledRegion): Promise<void> {
    do {
      const view = await readRegions(connection).catch(() => null);
      const atMs = clock.monotonicMs();
      for (const { name: from, watermarkMs } of view?.links ?? [])
        if (watermarkMs !== null) this.samples.push({ region, from, atMs, watermarkMs: atMs - (Date.now() - watermarkMs) });
      this.#sweep(region);
    } while (await this.#pause());
  }

  /** Runs after a sample, so that the reads are checked against the last watermark. */
  #sweep(region: string): void {
    for (const span of this.spans) {
      const { fault, inForceMs, healMs } = span;
      const isActive = !Number.isNaN(inForceMs) && Number.isNaN(healMs);
      if (!isActive || !targetsRegion(fault) || fault.target === region || this.#swept.has(span)) continue;
      this.#swept.add(span);
      // If the generator has failed, the run reports that.
      this.generator.sweep(this.plan.regions!.indexOf(region)).catch(() => {});
    }
  }

  /** Returns false once the watch has stopped. */
  #pause(): Promise<boolean> {
    return sleep(SAMPLE_EVERY_MS, { signal: this.#stopped.signal }).then(
      () => true,
      () => false,
    );
  }
}
