import { describe, expect, it } from 'vitest';
import type { Sample } from '../load/sample.js';
import { kill, madeUpReport, quietSamples, span, START_MS } from '../testing/made-up-run.js';
import { type Line, plotOf } from './plot.js';
import { pageOf } from './report-page.js';
import { plotsOf } from './run-plots.js';
import { windowMsFor } from './series.js';

/** The clients of zone-b are refused within 1 ms from 10 s until `untilS`. The fault is undone at 14 s. */
function outage(untilS: number, healthyS: number) {
  const isRefused = ({ device, zone, dueMs }: Sample): boolean =>
    device === 'zone' && zone === 1 && dueMs >= START_MS + 10_000 && dueMs < START_MS + 1_000 * untilS;
  return madeUpReport({
    samples: quietSamples().map((sample) => (isRefused(sample) ? { ...sample, ok: false, endMs: sample.dueMs + 1 } : sample)),
    spans: [{ ...span(kill, 10_000, 14_000), endMs: START_MS + 1_000 * healthyS }],
  });
}

describe('the plots of a run', () => {
  it('show no latency for a dead zone, however fast its requests fail', () => {
    const { series } = outage(15.75, 16);
    const dead = series.find(({ population }) => population === 'clients of zone-b')!;
    expect(dead.points.find(({ s }) => s === 12)).toMatchObject({ due: 33, failed: 33, p50Ms: null, p99Ms: null });
    expect(dead.points.find(({ s }) => s === 15.5)).toMatchObject({ failed: 17, p50Ms: 4 });
  });
  it('count a success when it completed, so that a frozen zone shows none', () => {
    const [frozenMs, resumedMs] = [START_MS + 10_000, START_MS + 14_000];
    const samples = quietSamples().map((sample) =>
      sample.device === 'zone' && sample.zone === 1 && sample.endMs >= frozenMs && sample.endMs < resumedMs
        ? { ...sample, endMs: resumedMs + 1 }
        : sample,
    );
    const report = madeUpReport({ samples });
    const frozen = report.series.find(({ population }) => population === 'clients of zone-b')!;
    expect(frozen.points.find(({ s }) => s === 12)).toMatchObject({ due: 33, failed: 0, completed: 0 });
    expect(frozen.points.find(({ s }) => s === 14)!.completed).toBeGreaterThan(8 * 33);
    const html = plotsOf({ ...report, series: [frozen] });
    expect(html).toContain('[12,12.5,"0/s"]');
  });
  it('leave a gap where most requests failed, and still tell the value', () => {
    const points = [{ s: 0, due: 10, failed: 6, p50Ms: 3, p99Ms: 3, isMeasured: true }];
    const html = plotsOf({ series: [{ population: 'a', windowS: 1, points }], bands: [], script: { durationS: 1 } });
    expect(html.match(/class="line c0" d=""/g)).toHaveLength(2);
    expect(html).toContain('3 ms, but most failed');
  });
  it('draw the recovery from the undo until the cluster is healthy', () => {
    const report = outage(15.75, 16);
    expect(report.bands).toEqual([{ what: 'kill', fromS: 10, toS: 14, recoveredS: 16 }]);
    expect(plotsOf(report)).toContain(
      '<div class="band fault" style="left:50%;width:20%"></div><div class="band recovery" style="left:70%;width:10%"></div>',
    );
  });
  it('extend the recovery while the affected clients keep failing', () =>
    expect(outage(17, 14.1).bands[0]!.recoveredS).toBeCloseTo(17, 1));
  it('mark stalls of the generator instead of hiding the latencies', () => {
    const report = madeUpReport({ run: { stalls: [{ fromMs: START_MS + 4_000, toMs: START_MS + 4_200 }] } });
    expect(report.series[0]!.points.filter(({ isMeasured }) => !isMeasured)).toMatchObject([{ s: 4, p99Ms: 4 }]);
    expect(plotsOf(report)).toContain('<div class="band stall" style="left:20%;width:1%">');
  });
  it.each([
    [1_000, 34, 100],
    [67, 34, 500],
    [28, 34, 1_000],
    [3, 34, 2_000],
    [1_000, 3_600, 10_000],
    [1, 0.5, 100],
  ])('at %d requests per second for %d s have windows of %d ms', (ratePerS, durationS, windowMs) =>
    expect(windowMsFor(ratePerS * durationS, 1_000 * durationS)).toBe(windowMs),
  );
  it('hide the latencies of an earlier release where they include failures', () => {
    const point = { due: 2, failed: 0, p50Ms: 7, p99Ms: 7, isMeasured: true };
    const points = [
      { ...point, s: 0 },
      { ...point, s: 0.1, failed: 1 },
    ];
    const html = plotsOf({ series: [{ population: 'a', points }], bands: [], script: { durationS: 1 } });
    expect(html).toContain('[[0,0.1,"7 ms (n = 2)"],[0.1,0.2,"not measured"]]');
    expect(html).toContain('[[0,0.1,"20/s"],[0.1,0.2,"10/s"]]');
  });
  it("keep users' text as text", () => {
    const text = `'><img src=x>"</script>`;
    const report = madeUpReport({ spans: [{ ...span(kill, 10_000, 14_000), what: text }], more: { zones: [text, 'b', 'c'] } });
    const environment = { ...report.environment, testedRelease: text, command: text, files: { [text]: text } };
    const page = pageOf([{ ...report, about: text, environment }]);
    expect(page).not.toContain('<img');
    expect(page.match(/<\/script>/g)).toHaveLength(1);
  });
});

describe('a plot', () => {
  const line = (...values: (number | null)[]): Line => ({
    name: 'a',
    steps: values.map((value, index) => ({ from: index, to: index + 1, value, text: '' })),
  });
  const plot = { title: 'T', unit: 'ms', to: 4, bands: [] };
  it('draws each window as a step, with a gap for a missing value, and labels both scales', () => {
    const html = plotOf({ ...plot, lines: [line(0, 4, null, 2)] });
    expect(html).toContain('d="M0 200H250V0H500M750 100H1000"');
    expect(html).toContain('<span class="value" style="top:0%">4</span>');
    expect(html).toContain('style="left:50%">2 s</span>');
  });
  it('can have a logarithmic axis', () =>
    expect(plotOf({ ...plot, isLogarithmic: true, lines: [line(1, 10, 100)] })).toContain('d="M0 200H250V100H500V0H750"'));
  it('can be empty', () => expect(plotOf({ ...plot, isLogarithmic: true, lines: [line()] })).not.toMatch(/NaN|Infinity/));
});
