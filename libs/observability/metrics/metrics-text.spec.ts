import { LatencyHistogram } from '@app/time';
import { describe, expect, it } from 'vitest';
import { lacks } from '../../../test/support/capability.js';
import { NO_PROMETHEUS, promtool } from '../../../test/support/prometheus.js';
import { MetricsText } from './metrics-text.js';

describe('metrics in the text format', () => {
  it('have help, a type, and a line for each series', () => {
    const text = new MetricsText().gauge('triptych_limit', 'A limit.', 32).counter('triptych_calls_total', 'Calls.', [
      [{ call: 'list', outcome: 'failed' }, 3],
      [{ call: 'get', outcome: 'failed' }, 0.5],
    ]);
    expect(text.toString()).toBe(`# HELP triptych_limit A limit.
# TYPE triptych_limit gauge
triptych_limit 32
# HELP triptych_calls_total Calls.
# TYPE triptych_calls_total counter
triptych_calls_total{call="list",outcome="failed"} 3
triptych_calls_total{call="get",outcome="failed"} 0.5
`);
  });

  it('escape what would end a label, a line or a help text', () => {
    const text = new MetricsText().gauge('one', 'a \\ and\na line', [
      [{ name: 'a "quoted" \\ name\n{evil="1"} 7' }, NaN],
      [{ name: '' }, -Infinity],
    ]);
    expect(text.toString().split('\n')).toEqual([
      '# HELP one a \\\\ and\\na line',
      '# TYPE one gauge',
      'one{name="a \\"quoted\\" \\\\ name\\n{evil=\\"1\\"} 7"} NaN',
      'one{name=""} -Inf',
      '',
    ]);
  });

  it('count latencies up to each bound, in seconds', () => {
    const histogram = new LatencyHistogram();
    for (const ms of [0.05, 0.2, 0.21, 3.2, 3.3, 60_000]) histogram.record(ms);
    const lines = new MetricsText()
      .latencies('call_seconds', 'Time.', [[{ call: 'get' }, histogram]])
      .toString()
      .split('\n');
    const valueOf = (start: string) =>
      lines
        .find((line) => line.startsWith(start))
        ?.split(' ')
        .at(-1);
    expect(
      ['0.0002', '0.0004', '0.0032', '0.0064', '6.5536', '+Inf'].map((le) =>
        valueOf(`call_seconds_bucket{call="get",le="${le}"}`),
      ),
    ).toEqual(['2', '3', '4', '5', '5', '6']);
    expect(valueOf('call_seconds_count{call="get"}')).toBe('6');
    expect(Number(valueOf('call_seconds_sum{call="get"}'))).toBeCloseTo(60.00696, 9);
    expect(lines.filter((line) => line.includes('_bucket'))).toHaveLength(17);
  });

  it.skipIf(lacks('prometheus', NO_PROMETHEUS))('are read by Prometheus as they were meant', () => {
    const histogram = new LatencyHistogram();
    histogram.record(7);
    const hostile = { name: 'a "quoted" \\ name\n{evil="1"} 7' };
    const text = new MetricsText()
      .gauge('triptych_hostile', 'A \\ and\na line.', [[hostile, 1]])
      .latencies('triptych_call_duration_seconds', 'Time.', [[hostile, histogram]]);
    expect(promtool(['check', 'metrics'], text.toString())).toEqual({ ok: true, said: '' });
    // Proves that the check can fail.
    expect(promtool(['check', 'metrics'], new MetricsText().counter('triptych_calls', 'Calls.', 1).toString())).toMatchObject({
      ok: false,
      said: expect.stringContaining('_total'),
    });
  });
});
