/** Sends a drill's measurements to a Prometheus Pushgateway, for tracking them over time. */
import { unescape } from 'node:querystring';
import type { DrillReport } from './report/drill-report.js';

const PUSH_TIMEOUT_MS = 10_000;

/**
 * @param gateway URL of the Pushgateway, which may have a user and a password
 * @throws Error if the push fails
 */
export async function pushFigures(gateway: string, report: DrillReport): Promise<void> {
  const { origin, pathname, search, username, password } = new URL(gateway);
  const base = `${origin}${pathname}`.replace(/\/+$/, '');
  const url = `${base}/metrics/job/triptych_drill/drill@base64/${Buffer.from(report.drill).toString('base64url')}${search}`;
  const credentials = Buffer.from(unescape(`${username}:${password}`)).toString('base64');
  const response = await fetch(url, {
    method: 'PUT',
    headers: {
      'content-type': 'text/plain; version=0.0.4',
      ...((username || password) && { authorization: `Basic ${credentials}` }),
    },
    body: metricsOf(report),
    signal: AbortSignal.timeout(PUSH_TIMEOUT_MS),
  });
  if (!response.ok) throw new Error(`${base} responded with status ${response.status}: ${(await response.text()).slice(0, 300)}`);
}

/** Returns the measurements in the Prometheus text format, omitting those without a value. */
export function metricsOf({ figures, answers, goals, environment }: DrillReport): string {
  const gauges: [name: string, help: string, value: number][] = [
    ['promises_kept', 'Whether all consistency guarantees were checked and held', Number(answers.promises === 'kept')],
    ['service_good', 'Whether all other goals were measured and met', Number(answers.service === 'good')],
    ['goals_missed', 'Number of goals that were missed or not measured', goals.filter(({ passed }) => !passed).length],
    ['started_timestamp_seconds', 'Start time of the drill', Date.parse(environment.date) / 1_000],
    ...Object.entries(figures).flatMap(([name, value]): typeof gauges =>
      value === null || !Number.isFinite(value) ? [] : [gaugeOf(name, value)],
    ),
  ];
  return gauges
    .map(
      ([name, help, value]) =>
        `# HELP triptych_drill_${name} ${help}\n# TYPE triptych_drill_${name} gauge\ntriptych_drill_${name} ${value}\n`,
    )
    .join('');
}

/** Converts to Prometheus base units: `device.slowestMs` becomes device_slowest_seconds, and a share becomes a ratio. */
function gaugeOf(figure: string, value: number): [name: string, help: string, value: number] {
  const name = figure.replace(/[.-]/g, '_').replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  const help = `Drill measurement ${figure}`;
  if (name.endsWith('_ms')) return [name.replace(/_ms$/, '_seconds'), help, value / 1_000];
  return [name.replace(/_share$/, '_ratio'), help, value];
}
