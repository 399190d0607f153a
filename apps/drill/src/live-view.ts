/** Shows a run as it happens: a progress bar, and one line per second with the phase, rate, failures and latencies. */
import type { Output } from '@app/terminal';
import type { LiveFigures } from './load/live-figures.js';
import type { DrillScript } from './script/drill-script.js';

export function liveView({ name, durationS, warmUpS }: DrillScript, zones: readonly string[], output: Output) {
  output.print('      operations per second, then latencies of successes as p50/p99/p99.9 in ms');
  const progress = output.progress({ label: name, total: durationS });
  // The generator reports once per second, so the run started one second before its first report.
  let startMs: number | null = null;
  let lastEvent: string | null = null;
  return {
    end: progress.end,
    onEvent: (event: string): void => {
      lastEvent = event;
      output.print(`      ${event}`);
    },
    onFigures: (figures: readonly LiveFigures[]): void => {
      startMs ??= performance.now() - 1_000;
      const seconds = (performance.now() - startMs) / 1_000;
      const phase = lastEvent ?? (seconds > warmUpS ? 'baseline' : 'warm-up');
      progress.update({ done: seconds, detail: phase });
      output.print(`${String(Math.round(seconds)).padStart(4)} s  ${phase.padEnd(28)} ${summaryOf(figures, zones)}`);
    },
  };
}

function summaryOf(figures: readonly LiveFigures[], zones: readonly string[]): string {
  const total = (key: 'done' | 'failed'): number => figures.reduce((sum, figure) => sum + figure[key], 0);
  const populations = figures.map(({ population, failed, p50Ms, p99Ms, p999Ms }) => {
    const latencies = [p50Ms, p99Ms, p999Ms].map((ms) => (Number.isNaN(ms) ? '-' : ms.toFixed(ms < 9.95 ? 1 : 0))).join('/');
    return `${zones[Number(population)] ?? population} ${latencies}${failed > 0 ? ` (${failed} failed)` : ''}`;
  });
  return `${String(total('done')).padStart(5)}/s ${total('failed') > 0 ? `${total('failed')} failed  ` : ''} ${populations.join('  ')}`;
}
