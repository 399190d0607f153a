/** The latency percentiles and the error rate of a whole run, which need a minimum number of samples to be meaningful. */
import { percentile } from '../load/live-figures.js';
import type { Sample } from '../load/sample.js';
import { activeMs, type Stall } from '../load/stall-detector.js';
import type { Figures } from './figures.js';

/** With fewer samples, a high percentile is merely the slowest operation. */
export const LEAST_SAMPLES: Readonly<Record<string, number>> = {
  'overall.p50Ms': 20,
  'overall.p99Ms': 100,
  'overall.p999Ms': 1_000,
  'overall.errorRate': 20,
};

/**
 * The percentiles cover only successes, because a fast rejection would improve them. A value is null if it has too few samples.
 * @param stalls periods that do not count towards a latency
 */
export function overallFigures(samples: readonly Sample[], stalls: readonly Stall[]): Figures {
  const latencies = samples
    .filter(({ ok }) => ok)
    .map(({ dueMs, endMs }) => activeMs(dueMs, endMs, stalls))
    .sort((a, b) => a - b);
  const figure = (name: string, count: number, value: number): Figures => ({
    [name]: count < LEAST_SAMPLES[name]! ? null : value,
  });
  return {
    'overall.operations': samples.length,
    ...figure('overall.p50Ms', latencies.length, percentile(latencies, 50)),
    ...figure('overall.p99Ms', latencies.length, percentile(latencies, 99)),
    ...figure('overall.p999Ms', latencies.length, percentile(latencies, 99.9)),
    ...figure('overall.errorRate', samples.length, (samples.length - latencies.length) / samples.length),
  };
}
