/** The HTTP and clock ports of a call. Browsers and Node implement them with fetch and timers; the drill has its own adapters. */

export type Cancel = () => void;

export interface HttpRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE' | 'PATCH';
  /** Includes the query, as in `/v1/users/ann/favorites?limit=50`. */
  readonly path: string;
  /** Header names are lowercase. */
  readonly headers: Readonly<Record<string, string>>;
  /** JSON. */
  readonly body?: string;
  /** Options of `fetch`. */
  readonly cache?: 'no-cache';
  readonly redirect?: 'manual' | undefined;
}

export interface HttpAnswer {
  readonly kind: 'answer';
  readonly status: number;
  /** Header names are lowercase. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: string;
}

export type HttpResult =
  | HttpAnswer
  /** The connection was refused, so no server received the request. */
  | { readonly kind: 'not-sent'; readonly reason?: string }
  /** The connection was lost; the request may have arrived. */
  | { readonly kind: 'lost'; readonly reason?: string };

export interface HttpPort {
  /** Sends a request to the gateway with the given index. Calls `done` once, asynchronously, unless cancelled first. */
  send(gateway: number, request: HttpRequest, done: (result: HttpResult) => void): Cancel;
}

export interface ClientClock {
  /** Milliseconds since an arbitrary origin. Never decreases. */
  monotonicMs(): number;
  /** Runs `task` once after `delayMs`, always asynchronously. */
  after(delayMs: number, task: () => void): Cancel;
}
