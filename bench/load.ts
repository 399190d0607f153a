/**
 * A closed-loop HTTP load generator, for measuring cost per request and peak throughput. Its latencies reflect a saturated
 * server.
 */
import { Agent, request as httpRequest, type IncomingHttpHeaders } from 'node:http';
import { build, type Histogram } from 'hdr-histogram-js';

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

export async function runLoad({ inFlight, seconds, next, agent: given }: LoadOptions): Promise<LoadResult> {
  const latencies = build({ lowestDiscernibleValue: 1, highestTrackableValue: 60_000_000 });
  const beganMs = performance.now();
  const endMs = beganMs + seconds * 1_000;
  let requests = 0;
  const failures: string[] = [];
  await inParallel(
    inFlight,
    () => performance.now() < endMs,
    async (index, agent) => {
      const sentMs = performance.now();
      const { failure } = await send(agent, next(index));
      latencies.recordValue(Math.max(1, Math.round((performance.now() - sentMs) * 1_000)));
      requests++;
      if (failure !== null) failures.push(failure);
    },
    given,
  );
  return { requests, failures, seconds: (performance.now() - beganMs) / 1_000, latencies };
}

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

/** Returns the code of a problem document, or the start of any other body. */
const codeOf = (body: string): string => /"code":"(\w+)"/.exec(body)?.[1] ?? body.slice(0, 80);

export function failuresText(failures: readonly string[]): string {
  const counts = new Map<string, number>();
  for (const failure of failures) counts.set(failure, (counts.get(failure) ?? 0) + 1);
  const kinds = [...counts].map(([failure, count]) => `${count} × ${failure}`);
  return kinds.length === 0 ? '0' : `${failures.length} (${kinds.join(', ')})`;
}
