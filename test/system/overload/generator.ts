/**
 * A load generator that runs as a separate process, so that it can have its own core. `node generator.ts '<orders as JSON>'` runs
 * one phase and prints a JSON report. Node runs this file directly, so it must not import project code or use TypeScript features
 * that need compiling, such as parameter properties.
 *
 * In a closed loop, a fixed number of devices each wait for a response before sending again, which measures capacity. In an open
 * loop, requests arrive at a fixed rate regardless of responses, as they would from a million devices. Devices disconnect after
 * one second. A request reuses an idle connection or opens a new one, so that no connection pool shields a slow cluster.
 */
import { connect, type Socket } from 'node:net';

export interface Orders {
  readonly gateways: readonly string[];
  /** Users are `${prefix}-0` to `${prefix}-${users - 1}`. */
  readonly prefix: string;
  readonly users: number;
  readonly phase: Phase;
  /** By default, every second request reads a list. */
  readonly onlyAdds?: boolean;
}

export type Phase =
  | { readonly kind: 'closed'; readonly devices: number; readonly seconds: number }
  | { readonly kind: 'open'; readonly ratePerSecond: number; readonly seconds: number };

export interface PhaseReport {
  readonly seconds: number;
  readonly sent: number;
  /** Number of 2xx responses that arrived within one second of the request's scheduled time. */
  readonly good: number;
  /** Number of requests by status. 0 means no response within one second, and -1 a failed connection. */
  readonly byStatus: Readonly<Record<string, number>>;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly refusedP50Ms: number;
  /** Good and sent requests per quarter second, by scheduled time. */
  readonly quarters: readonly { readonly good: number; readonly sent: number }[];
  readonly connections: number;
  /** The longest that the generator itself fell behind schedule, in ms. */
  readonly latestMs: number;
}

const PATIENCE_MS = 1_000;
const QUARTER_MS = 250;
const MISSED_MS = 100;

type Answer = (status: number) => void;

class Connection {
  readonly #socket: Socket;
  #answer: Answer | null = null;
  #text = '';
  #timer: NodeJS.Timeout | null = null;
  isClosed = false;

  readonly #free: (line: Connection) => void;

  constructor(gateway: string, free: (line: Connection) => void) {
    this.#free = free;
    const [host, port] = gateway.split(':');
    this.#socket = connect({ host, port: Number(port), noDelay: true });
    this.#socket.setEncoding('latin1');
    this.#socket.on('data', (text: string) => this.#read(text));
    this.#socket.on('error', () => {});
    this.#socket.on('close', () => {
      this.isClosed = true;
      this.#end(-1);
    });
  }

  send(request: string, timeLeftMs: number, answer: Answer): void {
    this.#answer = answer;
    this.#timer = setTimeout(() => {
      this.isClosed = true;
      this.#end(0);
      this.#socket.destroy();
    }, timeLeftMs);
    this.#socket.write(request);
  }

  destroy(): void {
    this.isClosed = true;
    this.#socket.destroy();
  }

  #read(text: string): void {
    this.#text += text;
    const head = this.#text.indexOf('\r\n\r\n');
    if (head < 0) return;
    const length = Number(/\r\ncontent-length: *(\d+)/i.exec(this.#text.slice(0, head))?.[1] ?? 0);
    if (this.#text.length < head + 4 + length) return;
    const status = Number(this.#text.slice(9, 12));
    this.#text = '';
    this.#end(status);
  }

  #end(status: number): void {
    const answer = this.#answer;
    if (answer === null) return;
    this.#answer = null;
    clearTimeout(this.#timer!);
    if (!this.isClosed) this.#free(this);
    answer(status);
  }
}

class LoadGenerator {
  readonly #idle = new Map<string, Connection[]>();
  readonly #lines = new Set<Connection>();
  #index = 0;
  connections = 0;

  readonly #orders: Orders;

  constructor(orders: Orders) {
    this.#orders = orders;
  }

  /** Sends the next request, which adds a new film or reads a list. */
  send(timeLeftMs: number, answer: Answer): void {
    const { gateways, prefix, users, onlyAdds } = this.#orders;
    const index = onlyAdds ? 2 * this.#index++ + 1 : this.#index++;
    const gateway = gateways[index % gateways.length]!;
    const user = `${prefix}-${(index * 7919) % users}`;
    const path = `/v1/users/${user}/favorites`;
    const film = `film-${process.pid}-${index}`;
    const line = index % 2 === 0 ? `GET ${path}?limit=20` : `PUT ${path}/${film}`;
    const length = index % 2 === 0 ? '' : 'Content-Length: 0\r\n';
    this.#lineTo(gateway).send(`${line} HTTP/1.1\r\nHost: ${gateway}\r\n${length}\r\n`, timeLeftMs, answer);
  }

  close(): void {
    for (const line of this.#lines) line.destroy();
  }

  #lineTo(gateway: string): Connection {
    let idle = this.#idle.get(gateway);
    if (idle === undefined) this.#idle.set(gateway, (idle = []));
    for (let line = idle.pop(); line !== undefined; line = idle.pop()) {
      if (!line.isClosed) return line;
      this.#lines.delete(line);
    }
    this.connections++;
    const line = new Connection(gateway, (freed) => idle.push(freed));
    this.#lines.add(line);
    return line;
  }
}

async function runPhase(phase: Phase, load: LoadGenerator): Promise<PhaseReport> {
  const beganMs = performance.now();
  const endMs = beganMs + phase.seconds * 1_000;
  const byStatus: Record<string, number> = {};
  const quarters: { good: number; sent: number }[] = [];
  const goodMs: number[] = [];
  const refusedMs: number[] = [];
  let [sent, open, latestMs] = [0, 0, 0];
  let settled: (() => void) | null = null;

  const request = (dueMs: number, then: () => void): void => {
    const quarter = (quarters[Math.floor((dueMs - beganMs) / QUARTER_MS)] ??= { good: 0, sent: 0 });
    sent++;
    quarter.sent++;
    open++;
    load.send(Math.max(1, dueMs + PATIENCE_MS - performance.now()), (status) => {
      open--;
      byStatus[status] = (byStatus[status] ?? 0) + 1;
      const tookMs = performance.now() - dueMs;
      if (status >= 200 && status < 300 && tookMs <= PATIENCE_MS) {
        quarter.good++;
        goodMs.push(tookMs);
      } else if (status === 503) refusedMs.push(tookMs);
      then();
      if (open === 0) settled?.();
    });
  };
  if (phase.kind === 'closed') {
    const device = (): void => {
      if (performance.now() < endMs) request(performance.now(), device);
    };
    // Each device continues until the time is up. The phase ends with the last response.
    for (let i = 0; i < phase.devices; i++) device();
  } else {
    const gapMs = 1_000 / phase.ratePerSecond;
    let dueMs = beganMs;
    while (dueMs < endMs) {
      const nowMs = performance.now();
      for (; dueMs <= nowMs && dueMs < endMs; dueMs += gapMs) {
        latestMs = Math.max(latestMs, nowMs - dueMs);
        // Drop the arrivals that the generator missed, because real devices would not send them in a burst. `sent` shows the
        // shortfall.
        if (nowMs - dueMs > MISSED_MS) continue;
        request(dueMs, () => {});
      }
      await new Promise((resolve) => setTimeout(resolve, 2));
    }
  }
  // Requests in flight still get their full second.
  if (open > 0) await new Promise<void>((resolve) => (settled = resolve));
  return {
    seconds: phase.seconds,
    sent,
    good: goodMs.length,
    byStatus,
    p50Ms: percentile(goodMs, 0.5),
    p99Ms: percentile(goodMs, 0.99),
    refusedP50Ms: percentile(refusedMs, 0.5),
    quarters: Array.from(quarters, (quarter) => quarter ?? { good: 0, sent: 0 }),
    connections: load.connections,
    latestMs: Math.round(latestMs),
  };
}

function percentile(values: readonly number[], share: number): number {
  const sorted = values.toSorted((a, b) => a - b);
  return Math.round(10 * (sorted[Math.floor(share * sorted.length)] ?? 0)) / 10;
}

if (process.argv[2] !== undefined) {
  const orders = JSON.parse(process.argv[2]) as Orders;
  const load = new LoadGenerator(orders);
  const report = await runPhase(orders.phase, load);
  load.close();
  process.stdout.write(JSON.stringify(report));
}
