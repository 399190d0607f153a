/**
 * Watches a team's own alarms, which stop a drill as the stop conditions of AWS FIS stop an experiment. An alarm that cannot be
 * read stops the drill too, because a fault can take the monitoring down with it.
 */
import { sleep } from '@app/runtime';
import { CommandError } from '@app/terminal';
import { z } from 'zod';
import { runCommand } from './faults/run-command.js';
import { parseJson } from './load/checked-list.js';
import { type Access, NodeHttp } from './load/node-http.js';

/** The reason of the signal that stops a drill early. */
export interface Stop {
  readonly cause: 'errors' | 'alarm' | 'unreadable-alarm';
  /** A clause for the report, which contains no secrets. */
  readonly reason: string;
}

export interface AlarmPorts extends Pick<Access, 'ca'> {
  /** Receives the output of a command, which must stay out of the reports. */
  readonly warn: (text: string) => void;
  readonly signal: AbortSignal;
}

type Reading = { readonly state: 'quiet' } | { readonly state: 'firing' | 'unreadable'; readonly detail: string };

const QUIET: Reading = { state: 'quiet' };
const PAUSE_MS = 1_000;
const TIMEOUT_MS = 5_000;
/** A single lost request should not end a drill. */
const ATTEMPTS = 2;
/** The exit codes with which a shell says that it could not run the command. */
const NOT_RUN: readonly unknown[] = [126, 127];

/** These APIs respond with 200 whether or not alerts are firing. Each schema yields the number of firing alerts. */
const FiringAlerts = z.union([
  // Alertmanager's /api/v2/alerts
  z.array(z.unknown()).transform((alerts) => alerts.length),
  // Prometheus's /api/v1/query
  z.object({ data: z.object({ result: z.array(z.unknown()) }) }).transform(({ data }) => data.result.length),
  // Prometheus's /api/v1/alerts
  z
    .object({ data: z.object({ alerts: z.array(z.object({ state: z.string() })) }) })
    .transform(({ data }) => data.alerts.filter(({ state }) => state === 'firing').length),
]);

/** @throws CommandError unless every alarm is quiet, or the reason of `signal` */
export async function requireQuiet(alarms: readonly string[], ports: AlarmPorts): Promise<void> {
  const stop = await readAlarms(alarms, ports);
  ports.signal.throwIfAborted();
  if (stop !== null) throw new CommandError(`the drill will not inject a fault, because ${stop.reason}`);
}

/** Reads the alarms until one is not quiet. Resolves to null once `signal` is aborted. */
export async function watchAlarms(alarms: readonly string[], ports: AlarmPorts): Promise<Stop | null> {
  const { signal } = ports;
  while (alarms.length > 0 && !signal.aborted) {
    const stop = await readAlarms(alarms, ports);
    if (stop !== null && !signal.aborted) return stop;
    await sleep(PAUSE_MS, { signal }).catch(() => {});
  }
  return null;
}

/** Resolves at the first alarm that is not quiet, so that a slow alarm does not delay the others. */
export function readAlarms(alarms: readonly string[], ports: AlarmPorts): Promise<Stop | null> {
  return new Promise((resolve, reject) => {
    const check = async (alarm: string, index: number): Promise<void> => {
      const url = /^https?:\/\//i.test(alarm) ? URL.parse(alarm) : null;
      const read = (): Promise<Reading> => (url ? readUrl(url, ports) : readCommand(alarm, ports));
      let reading = await read();
      for (let attempt = 1; attempt < ATTEMPTS && reading.state === 'unreadable' && !ports.signal.aborted; attempt++)
        reading = await read();
      if (reading.state === 'quiet') return;
      // The rest of a URL or a command may contain secrets.
      const name = `alarm ${index + 1} (${url?.host ?? 'a command'})`;
      resolve(
        reading.state === 'firing'
          ? { cause: 'alarm', reason: `${name} is firing: ${reading.detail}` }
          : { cause: 'unreadable-alarm', reason: `${name} cannot be read: ${reading.detail}` },
      );
    };
    Promise.all(alarms.map(check)).then(() => resolve(null), reject);
  });
}

async function readUrl({ origin, pathname, search, username, password }: URL, { ca }: AlarmPorts): Promise<Reading> {
  // The drill's access token is not sent.
  const http = new NodeHttp([[origin]], { ca });
  try {
    const login = Buffer.from(decodeURIComponent(`${username}:${password}`)).toString('base64');
    const headers: Record<string, string> = username + password === '' ? {} : { authorization: `Basic ${login}` };
    const { status, body } = await http.request(0, { method: 'GET', path: pathname + search, headers }, TIMEOUT_MS);
    if (status >= 300) return { state: status >= 500 ? 'firing' : 'unreadable', detail: `it responded with ${status}` };
    const count = FiringAlerts.safeParse(parseJson(body)).data ?? 0;
    return count === 0 ? QUIET : { state: 'firing', detail: `it lists ${count === 1 ? 'an alert' : `${count} alerts`}` };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return { state: 'unreadable', detail: code ?? message };
  } finally {
    http.close();
  }
}

async function readCommand(command: string, { warn, signal }: AlarmPorts): Promise<Reading> {
  const failure = await runCommand(['sh', '-c', command], { timeoutMs: TIMEOUT_MS, signal });
  if (failure === null) return QUIET;
  if (failure.output !== '' && !signal.aborted) warn(`output of the alarm:${failure.output}`);
  const hasRun = failure.code !== undefined && !NOT_RUN.includes(failure.code);
  return { state: hasRun ? 'firing' : 'unreadable', detail: failure.reason };
}
