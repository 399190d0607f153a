/** Subscribes to list events, as a second screen would. This adds load; only events and reconnects are counted. */
import type { ClientRequest, IncomingMessage } from 'node:http';
import { eventParser } from '@app/client/core';
import type { NodeHttp } from './node-http.js';

export interface WatcherFigures {
  readonly listeners: number;
  readonly events: number;
  readonly reconnects: number;
}

interface Stream {
  readonly zone: number;
  readonly path: string;
}

const RETRY_MS = 250;

export class Watchers {
  #events = 0;
  #reconnects = 0;
  #isOver = false;
  readonly #requests = new Set<ClientRequest>();

  constructor(
    private readonly http: Pick<NodeHttp, 'open'>,
    private readonly streams: readonly Stream[],
  ) {}

  start(): void {
    for (const stream of this.streams) this.#watch(stream);
  }

  stop(): WatcherFigures {
    this.#isOver = true;
    for (const request of this.#requests) request.destroy();
    return { listeners: this.streams.length, events: this.#events, reconnects: this.#reconnects };
  }

  #watch(stream: Stream, lastEventId?: string): void {
    if (this.#isOver) return;
    let last = lastEventId;
    let isClosed = false;
    const reconnect = (): void => {
      if (isClosed) return;
      isClosed = true;
      this.#requests.delete(request);
      if (this.#isOver) return;
      this.#reconnects++;
      setTimeout(() => this.#watch(stream, last), RETRY_MS);
    };
    const read = (response: IncomingMessage): void => {
      if (response.statusCode !== 200) {
        response.resume();
        response.on('end', reconnect);
        return;
      }
      response.setEncoding('utf8');
      const parse = eventParser();
      response.on('data', (text: string) => {
        for (const { event, id } of parse(text).events) {
          last = id ?? last;
          if (event !== 'unavailable') this.#events++;
        }
      });
      response.on('close', reconnect);
      response.on('error', reconnect);
    };
    const headers = { accept: 'text/event-stream', ...(last !== undefined && { 'last-event-id': last }) };
    const request = this.http.open(stream.zone, { method: 'GET', path: stream.path, headers });
    request.on('response', read);
    request.on('error', reconnect);
    this.#requests.add(request);
  }
}
