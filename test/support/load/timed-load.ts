/** The HTTP load generator for measurements. It runs a closed or an open loop, and records the latencies and the failures. */
import { Agent, request as httpRequest, type IncomingHttpHeaders } from 'node:http';
import { build, type Histogram } from 'hdr-histogram-js';

/** The most requests to start in one event loop iteration when an open loop is behind schedule. */
const LATE_AT_ONCE = 16;

export interface LoadRequest {
  readonly url: string;
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** The time after which the client closes the connection. By default, it waits forever. */
  readonly timeoutMs?: number;
  /** Receives the body of a successful response, which is otherwise discarded. */
  readonly onBody?: (body: Buffer) => void;
}

export interface LoadResult {
  readonly requests: number;
  /** The reason for each failure: the response's status and error code, or the connection error. */
  readonly failures: readonly string[];
  readonly seconds: number;
  /** The time from sending a request to the end of its response, in microseconds. */
  readonly latencies: Histogram;
}

export interface LoadOptions {
  readonly inFlight: number;
  readonly seconds: number;
  readonly next: (index: number) => LoadRequest;
  /** Replaces the default agent, and stays open at the end. */
  readonly agent?: Agent;
}

export interface OpenLoopOptions extends Omit<LoadOptions, 'inFlight'> {
  readonly perSecond: number;
  /** Called before each request; false ends the run early. */
  readonly goesOn?: () => boolean;
  /** Called after each request, with the reason for its failure or null. */
  readonly onResponse?: (index: number, failure: string | null) => void;
}

/** Latencies are measured from each request's scheduled time. */
export type OpenLoopResult = Omit<LoadResult, 'seconds'>;

/** Keeps `inFlight` requests in flight, to measure cost per request and peak throughput. The latencies reflect a saturated server. */
export async function runClosedLoop({ inFlight, seconds, next, agent: given }: LoadOptions): Promise<LoadResult> {
  const recorder = new Recorder();
  const beganMs = performance.now();
  const endMs = beganMs + seconds * 1_000;
  await inParallel(
    inFlight,
    () => performance.now() < endMs,
    async (index, agent) => {
      const sentMs = performance.now();
      recorder.record(sentMs, (await send(agent, next(index))).failure);
    },
    given,
  );
  return { ...recorder.result, seconds: (performance.now() - beganMs) / 1_000 };
}

/**
 * Sends requests on a fixed schedule, without waiting for earlier responses. Latency is measured from the scheduled time, so it
 * includes the wait behind a stall (Tene, "How NOT to Measure Latency").
 */
export async function runOpenLoop(options: OpenLoopOptions): Promise<OpenLoopResult> {
  const { perSecond, seconds, next, goesOn = () => true, onResponse, agent = new Agent({ keepAlive: true }) } = options;
  const recorder = new Recorder();
  const beganMs = performance.now();
  const most = Math.round(perSecond * seconds);
  const responses: Promise<void>[] = [];
  for (let index = 0; index < most && goesOn(); index++) {
    const dueMs = beganMs + (index * 1_000) / perSecond;
    const waitMs = dueMs - performance.now();
    if (waitMs > 0) await new Promise((resolve) => setTimeout(resolve, waitMs));
    // Yield even when behind schedule, so that pending requests are sent and responses are read.
    else if (index % LATE_AT_ONCE === 0) await new Promise((resolve) => setImmediate(resolve));
    responses.push(
      send(agent, next(index)).then(({ failure }) => {
        recorder.record(dueMs, failure);
        onResponse?.(index, failure);
      }),
    );
  }
  await Promise.all(responses);
  if (options.agent === undefined) agent.destroy();
  return recorder.result;
}

class Recorder {
  readonly #latencies = build({ lowestDiscernibleValue: 1, highestTrackableValue: 60_000_000 });
  readonly #failures: string[] = [];

  record(fromMs: number, failure: string | null): void {
    this.#latencies.recordValue(Math.max(1, Math.round((performance.now() - fromMs) * 1_000)));
    if (failure !== null) this.#failures.push(failure);
  }

  get result(): OpenLoopResult {
    return { requests: this.#latencies.totalCount, failures: this.#failures, latencies: this.#latencies };
  }
}

/** Returns the 99th percentile of the latencies, in ms. */
export const p99 = ({ latencies }: OpenLoopResult): number => latencies.getValueAtPercentile(99) / 1_000;

/**
 * Runs `task` for 0, 1, 2, ... while `goesOn` returns true, with at most `inFlight` running at once. Stops at the first failure.
 */
export async function inParallel(
  inFlight: number,
  goesOn: (index: number) => boolean,
  task: (index: number, agent: Agent) => Promise<void>,
  given?: Agent,
): Promise<void> {
  const agent = given ?? new Agent({ keepAlive: true, maxSockets: inFlight });
  let next = 0;
  let hasFailed = false;
  const worker = async (): Promise<void> => {
    while (!hasFailed && goesOn(next)) await task(next++, agent);
  };
  try {
    await Promise.all(Array.from({ length: inFlight }, worker));
  } catch (error) {
    hasFailed = true;
    throw error;
  } finally {
    if (given === undefined) agent.destroy();
  }
}

export interface LoadAnswer {
  readonly failure: string | null;
  readonly headers: IncomingHttpHeaders;
}

/** Sends a request and reads the whole response. Never rejects: a lost connection is returned as a failure. */
export function send(
  agent: Agent,
  { url, method, headers = {}, body: sent, timeoutMs, onBody }: LoadRequest,
): Promise<LoadAnswer> {
  return new Promise((resolve) => {
    const lost = ({ message }: Error): void => resolve({ failure: message, headers: {} });
    const request = httpRequest(url, { method, agent, headers }, (response) => {
      const { statusCode: status, headers: answered } = response;
      const isOk = status! >= 200 && status! < 300;
      let body = '';
      const chunks: Buffer[] = [];
      if (isOk && onBody)
        response.on('data', (chunk: Buffer) => chunks.push(chunk)).on('end', () => onBody(Buffer.concat(chunks)));
      else if (isOk) response.resume();
      else response.setEncoding('utf8').on('data', (text: string) => (body += text));
      response.on('end', () => resolve({ failure: isOk ? null : `${status} ${codeOf(body)}`, headers: answered }));
      response.on('error', lost);
    });
    request.on('error', lost);
    if (timeoutMs !== undefined) {
      const timer = setTimeout(() => {
        lost(new Error('timeout'));
        request.destroy();
      }, timeoutMs);
      request.once('close', () => clearTimeout(timer));
    }
    request.end(sent);
  });
}

/** Returns the code of a problem document and its `why`, or the start of any other body. */
function codeOf(body: string): string {
  const code = /"code":"(\w+)"/.exec(body)?.[1] ?? body.slice(0, 80);
  const why = /"why":"([\w-]+)"/.exec(body)?.[1];
  return why === undefined ? code : `${code} ${why}`;
}

export function failuresText(failures: readonly string[]): string {
  const counts = new Map<string, number>();
  for (const failure of failures) counts.set(failure, (counts.get(failure) ?? 0) + 1);
  const kinds = [...counts].map(([failure, count]) => `${count} × ${failure}`);
  return kinds.length === 0 ? '0' : `${failures.length} (${kinds.join(', ')})`;
}
