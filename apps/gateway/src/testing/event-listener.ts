/** A test client that receives server-sent events and builds a list from them. End-to-end tests use it too. */
import { get, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';

export interface ReceivedEvent {
  readonly event: string;
  readonly data: any;
  /** Null if the event had no id. */
  readonly id: string | null;
  /** Monotonic time of arrival. */
  readonly atMs: number;
}

export interface ListenerOptions {
  readonly lastId?: string | undefined;
  /** If false, nothing is read until `read` is called. */
  readonly reads?: boolean;
  /** A Session-Token. */
  readonly session?: string | undefined;
  /** The Origin header. */
  readonly origin?: string;
  readonly authorization?: string;
}

export class EventListener {
  readonly events: ReceivedEvent[] = [];
  comments = 0;
  retryMs: number | null = null;
  /** The id to send as Last-Event-ID when reconnecting. */
  lastId: string | undefined;
  status: number | null = null;
  contentType: string | undefined;
  headers: IncomingHttpHeaders = {};
  /** Null while connected; 'end' after a clean end, 'cut' after a broken connection. */
  ending: 'end' | 'cut' | null = null;
  /** The list by film id, as built from the events. */
  readonly list = new Map<string, any>();
  #rest = '';
  readonly #request;
  #response: IncomingMessage | null = null;

  /** Connects like an EventSource, but does not reconnect. */
  constructor(url: string, { lastId, reads = true, session, origin, authorization }: ListenerOptions = {}) {
    this.lastId = lastId;
    const headers = {
      accept: 'text/event-stream',
      ...(lastId !== undefined && { 'last-event-id': lastId }),
      ...(session !== undefined && { 'session-token': session }),
      ...(origin !== undefined && { origin }),
      ...(authorization !== undefined && { authorization }),
    };
    this.#request = get(url, { agent: false, headers }, (response) => {
      this.#response = response;
      this.status = response.statusCode!;
      this.headers = response.headers;
      this.contentType = response.headers['content-type'];
      response.on('end', () => (this.ending ??= 'end'));
      response.on('error', () => (this.ending = 'cut'));
      response.on('aborted', () => (this.ending = 'cut'));
      if (reads) this.read();
      else response.pause();
    });
    this.#request.on('error', () => (this.ending ??= 'cut'));
  }

  read(): void {
    this.#response!.setEncoding('utf8').on('data', (text: string) => this.#receive(text));
    this.#response!.resume();
  }

  disconnect(): void {
    this.#request.destroy();
  }

  /** The events in order of arrival, as text such as "added film-1". */
  get received(): string[] {
    return this.events.map(({ event, data }) =>
      event === 'list'
        ? `list ${data.items.map(({ filmId }: { filmId: string }) => filmId).join(' ')}`.trim()
        : `${event} ${data.filmId ?? data.code}`,
    );
  }

  /** Film ids sorted by position. */
  get films(): string[] {
    const compare = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);
    return [...this.list.values()]
      .sort((a, b) => compare(a.position, b.position) || compare(a.filmId, b.filmId))
      .map(({ filmId }) => filmId);
  }

  #receive(text: string): void {
    const blocks = (this.#rest + text).split('\n\n');
    this.#rest = blocks.pop()!;
    for (const block of blocks) this.#take(block);
  }

  #take(block: string): void {
    let [event, data, id]: [string, string, string | null] = ['message', '', null];
    for (const line of block.split('\n')) {
      const [, field = '', value = ''] = /^([^:]*):? ?(.*)$/.exec(line)!;
      if (field === '') this.comments++;
      else if (field === 'event') event = value;
      else if (field === 'data') data += value;
      else if (field === 'retry') this.retryMs = Number(value);
      else if (field === 'id') id = value;
    }
    if (id !== null) this.lastId = id === '' ? undefined : id;
    // Nest's `@Sse` reports a failure as plain text.
    if (data === '' || event === 'error') return;
    const heard: ReceivedEvent = { event, data: JSON.parse(data), id, atMs: performance.now() };
    this.events.push(heard);
    if (event === 'unavailable') return;
    if (event === 'list') {
      this.list.clear();
      for (const item of heard.data.items) this.list.set(item.filmId, item);
    } else if (event === 'removed') this.list.delete(heard.data.filmId);
    else this.list.set(heard.data.filmId, heard.data);
  }
}
