/** The four plots of a run, with their common legend. */
import { type Band, legendOf, type Line, plotOf, type Step } from './plot.js';
import type { FaultBand, Period, Point, Series } from './series.js';

export interface Plotted {
  readonly series: readonly Series[];
  readonly bands: readonly FaultBand[];
  readonly stalls?: readonly Period[] | undefined;
  readonly script: { readonly durationS: number; readonly warmUpS?: number | undefined };
}

const EARLIER_WINDOW_S = 0.1;

export function plotsOf({ series, bands, stalls = [], script: { durationS, warmUpS = 0 } }: Plotted): string {
  const periods: Band[] = [
    { kind: 'warm-up', name: 'warm-up', from: 0, to: warmUpS },
    ...bands.flatMap(({ what, fromS, toS, recoveredS = toS }): Band[] => [
      { kind: 'fault', name: what, from: fromS, to: toS },
      { kind: 'recovery', name: 'recovery', from: toS, to: recoveredS },
    ]),
    ...stalls.map(({ fromS, toS }): Band => ({ kind: 'stall', name: 'load generator stalled', from: fromS, to: toS })),
  ];
  const shared = { to: durationS, bands: periods.filter(({ from, to }) => to > from && from < durationS) };
  const lines = (measure: (point: Point, lengthS: number, isEarlier: boolean) => Pick<Step, 'value' | 'text'>): Line[] =>
    series.map(({ population, windowS, points }) => ({
      name: population,
      steps: points.map((point) => {
        const to = Math.min(durationS, point.s + (windowS ?? EARLIER_WINDOW_S));
        return { from: point.s, to, ...measure(point, to - point.s, windowS === undefined) };
      }),
    }));
  const failures = lines(({ due, failed }) =>
    due === 0
      ? { value: null, text: 'no requests' }
      : { value: (100 * failed) / due, text: `${rounded((100 * failed) / due)}% (${failed} of ${due})` },
  );
  const successes = lines(({ due, failed, completed = due - failed }, lengthS) => ({
    value: due === 0 && completed === 0 ? null : completed / lengthS,
    text: `${rounded(completed / lengthS)}/s`,
  }));
  const latencies = (key: 'p50Ms' | 'p99Ms'): Line[] =>
    lines((point, _, isEarlier) => {
      const value = point[key];
      if (isEarlier && (point.failed > 0 || !point.isMeasured)) return { value: null, text: 'not measured' };
      if (value === null) return { value, text: point.due === 0 ? 'no requests' : 'all failed' };
      // When most requests fail, the remaining successes are unrepresentative, and would make a failing zone look fastest.
      if (2 * point.failed > point.due) return { value: null, text: `${rounded(value)} ms, but most failed` };
      return { value, text: `${rounded(value)} ms (n = ${point.due - point.failed})` };
    });
  const windows = [...new Set(series.map(({ windowS = EARLIER_WINDOW_S }) => `${windowS} s`))].join(' or ');
  const exception = series.some(({ points }) => points[0]?.completed !== undefined)
    ? ', except that the last plot counts successes when they completed'
    : '';
  const latency = { ...shared, unit: 'ms, logarithmic', isLogarithmic: true };
  return [
    `<div class="plots">${legendOf(failures, shared.bands)}`,
    plotOf({ ...shared, title: 'Failed requests', unit: '% of each group', lines: failures }),
    plotOf({ ...latency, title: 'p99 latency of successes', lines: latencies('p99Ms') }),
    plotOf({ ...latency, title: 'Median latency of successes', lines: latencies('p50Ms') }),
    plotOf({ ...shared, title: 'Successful requests', unit: 'per second', lines: successes }),
    `<p class="note">Each step covers the requests that were due in a window of ${windows}${exception}. A gap in a latency line means that most ` +
      'requests failed. With fewer than 100 successes in a window, the p99 is the slowest one. To see the values, point at ' +
      'a plot or tap it, or focus it and press the arrow keys.</p></div>',
  ].join('');
}

const rounded = (value: number): string => String(Number(value.toFixed(value < 10 ? 1 : 0)));
