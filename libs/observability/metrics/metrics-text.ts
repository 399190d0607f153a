/**
 * Writes metrics in the Prometheus text format. The values are counted elsewhere, mostly for `/admin/state`, and read on each
 * scrape.
 *
 * A client library would not fit: it stores the values itself, looks up labels on every increment, and cannot export an existing
 * histogram.
 *
 * Source: Prometheus, "Exposition formats", version 0.0.4, and "Metric and label naming".
 */
import type { LatencyHistogram } from '@app/time';

export const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

export type Labels = Readonly<Record<string, string>>;
/** The labels and the current value of one time series. */
export type Sample<Value = number> = readonly [labels: Labels, value: Value];
/** A single number is a metric without labels. */
export type Samples = number | Iterable<Sample>;

/** The bucket bounds double from 0.2 ms to 6.6 s. Each is also a bucket bound of LatencyHistogram. */
const DOUBLINGS = { first: 1, last: 16 };

export class MetricsText {
  #text = '';

  /** @param name ends in `_total` */
  counter(name: string, help: string, samples: Samples): this {
    return this.#plain('counter', name, help, samples);
  }

  gauge(name: string, help: string, samples: Samples): this {
    return this.#plain('gauge', name, help, samples);
  }

  /**
   * Writes a histogram in seconds.
   * @param name ends in `_seconds`
   */
  latencies(name: string, help: string, samples: Iterable<Sample<LatencyHistogram>>): this {
    this.#head('histogram', name, help);
    for (const [labels, histogram] of samples) {
      const { lowestMs, perDoubling, counts } = histogram.counts();
      let [count, at] = [0, 0];
      for (let doubling = DOUBLINGS.first; doubling <= DOUBLINGS.last; doubling++) {
        for (; at <= doubling * perDoubling && at < counts.length; at++) count += counts[at]!;
        this.#line(`${name}_bucket`, { ...labels, le: String((1_000 * lowestMs * 2 ** doubling) / 1e6) }, count);
      }
      for (; at < counts.length; at++) count += counts[at]!;
      this.#line(`${name}_bucket`, { ...labels, le: '+Inf' }, count);
      this.#line(`${name}_sum`, labels, histogram.sumMs / 1_000);
      this.#line(`${name}_count`, labels, count);
    }
    return this;
  }

  toString(): string {
    return this.#text;
  }

  #plain(type: 'counter' | 'gauge', name: string, help: string, samples: Samples): this {
    this.#head(type, name, help);
    if (typeof samples === 'number') this.#line(name, {}, samples);
    else for (const [labels, value] of samples) this.#line(name, labels, value);
    return this;
  }

  #head(type: string, name: string, help: string): void {
    this.#text += `# HELP ${name} ${help.replace(/[\\\n]/g, escaped)}\n# TYPE ${name} ${type}\n`;
  }

  #line(name: string, labels: Labels, value: number): void {
    const pairs = Object.entries(labels).map(([label, text]) => `${label}="${text.replace(/["\\\n]/g, escaped)}"`);
    this.#text += `${name}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${numberText(value)}\n`;
  }
}

const escaped = (character: string): string => (character === '\n' ? '\\n' : `\\${character}`);

function numberText(value: number): string {
  if (Number.isFinite(value)) return String(value);
  return Number.isNaN(value) ? 'NaN' : value > 0 ? '+Inf' : '-Inf';
}
