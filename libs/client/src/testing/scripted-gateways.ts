/** A client with scripted gateways, running in virtual time. */
import { SimClock } from '@app/time';
import { clientOver } from '../client.js';
import type { Cancel, HttpRequest, HttpResult } from '../core/index.js';
import { isGateway } from '../core/verdict.js';
import type { Client, ClientOptions } from '../interfaces.js';
import { BROWSER_CALLS_MAX } from '../platform-ports.js';
import type { ClientPorts, StreamHandlers } from '../ports.js';

export type Reply = { readonly afterMs: number; readonly result: HttpResult } | 'never';

export interface Sent {
  readonly gateway: number;
  readonly atMs: number;
  readonly request: HttpRequest;
  isCancelled: boolean;
}

/** A stream that the client has opened. The test drives it by calling its handlers. */
export interface OpenedStream extends Sent, StreamHandlers {}

export class ScriptedGateways {
  readonly clock = new SimClock();
  readonly sent: Sent[] = [];
  readonly streams: OpenedStream[] = [];
  readonly stored = new Map<string, string>();
  readonly client: Client;
  readonly #woken = new Set<() => void>();
  #isHidden = false;

  /** @param reply returns the response of a gateway (0, 1 or 2) to a request */
  constructor(
    public reply: (request: HttpRequest, gateway: number, attempt: number) => Reply,
    options: Partial<ClientOptions> = {},
    ports: Partial<ClientPorts> = {},
  ) {
    this.client = clientOver({ gateways: ['http://a', 'http://b', 'http://c'], user: 'ann', ...options }, () => ({
      http: {
        send: (gateway, request, done) => this.#send(gateway, request, done),
        open: (gateway, request, handlers) => this.#open(gateway, request, handlers),
      },
      callsMax: BROWSER_CALLS_MAX,
      clock: this.clock,
      random: () => 0,
      storage: {
        getItem: (key) => this.stored.get(key) ?? null,
        setItem: (key, value) => void this.stored.set(key, value),
        removeItem: (key) => void this.stored.delete(key),
      },
      isHidden: () => this.#isHidden,
      onWake: (listener) => {
        this.#woken.add(listener);
        return () => this.#woken.delete(listener);
      },
      ...ports,
    })).client;
  }

  /** Runs virtual time until the promise settles. */
  async settle<T>(promise: Promise<T>, withinMs = 60_000): Promise<T> {
    let isOver = false;
    const end = (): void => void (isOver = true);
    promise.then(end, end);
    const untilMs = this.clock.monotonicMs() + withinMs;
    do await microtasks();
    while (!isOver && this.clock.step(untilMs));
    if (!isOver) throw new Error(`not settled within ${withinMs} ms`);
    return promise;
  }

  async advance(durationMs: number): Promise<void> {
    const untilMs = this.clock.monotonicMs() + durationMs;
    do await microtasks();
    while (this.clock.step(untilMs));
    this.clock.advance(untilMs - this.clock.monotonicMs());
  }

  networkIsBack(): void {
    for (const listener of this.#woken) listener();
  }

  /** Simulates the user switching to another tab, or back to this one. */
  hidePage(isHidden: boolean): void {
    this.#isHidden = isHidden;
    for (const listener of this.#woken) listener();
  }

  #send(gateway: number, request: HttpRequest, done: (result: HttpResult) => void): Cancel {
    const sent: Sent = { gateway, request, atMs: this.clock.monotonicMs(), isCancelled: false };
    this.sent.push(sent);
    const reply = this.reply(request, gateway, this.sent.length);
    const cancel =
      reply === 'never' ? (): void => {} : this.clock.after(reply.afterMs, () => done(completed(reply.result, request)));
    return () => {
      sent.isCancelled = true;
      cancel();
    };
  }

  #open(gateway: number, request: HttpRequest, handlers: StreamHandlers): Cancel {
    const stream: OpenedStream = { gateway, request, atMs: this.clock.monotonicMs(), isCancelled: false, ...handlers };
    this.streams.push(stream);
    return () => void (stream.isCancelled = true);
  }
}

/** Turns a gateway's 200 with the body `{}` into the least result that the request can have. */
function completed(result: HttpResult, { method, path, body = '{}', redirect }: HttpRequest): HttpResult {
  if (result.kind !== 'answer' || result.status !== 200 || result.body !== '{}' || !isGateway(result.headers) || redirect)
    return result;
  if (method === 'DELETE') return { ...result, status: 204, body: '' };
  const { add = [], remove = [] } = JSON.parse(body);
  const results = [...add, ...remove].map((item) => ({ filmId: item.itemId ?? item, result: 'absent' }));
  const posted = path.endsWith('/erase') ? { erasedAt: new Date(0) } : { results, removed: 0 };
  const entry = { filmId: path.split('?')[0]!.split('/').pop() };
  return { ...result, body: JSON.stringify(method === 'GET' ? { items: [] } : method === 'POST' ? posted : entry) };
}

/** Chained promises need several microtask turns to settle. */
async function microtasks(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await Promise.resolve();
}

/** The headers by which the client recognizes a gateway. */
export const OURS = { 'served-by': 'zone=zone-a' };

/** A response of a server that is not a gateway. */
export const foreign = (status: number, body: unknown = {}, headers: Record<string, string> = {}, afterMs = 5): Reply => ({
  afterMs,
  result: { kind: 'answer', status, headers, body: typeof body === 'string' ? body : JSON.stringify(body) },
});
export const answer: typeof foreign = (status, body, headers, afterMs) => foreign(status, body, { ...OURS, ...headers }, afterMs);
export const problem = (status: number, code: string, headers: Record<string, string> = {}): Reply =>
  answer(status, { type: `urn:triptych:error:${code}`, detail: 'because', code }, headers);
export const lost: Reply = { afterMs: 5, result: { kind: 'lost', reason: 'Failed to fetch' } };
export const refused: Reply = { afterMs: 5, result: { kind: 'not-sent', reason: 'ECONNREFUSED' } };
