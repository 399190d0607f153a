/** The client's ports: HTTP, time, randomness and storage. platform-ports.ts implements them, and tests use scripted versions. */
import type { Cancel, ClientClock, HttpPort, HttpRequest, HttpResult } from './core/index.js';
import type { ClientStorage } from './platform.js';
import type { TokenHolder } from './token-holder.js';

export interface StreamHandlers {
  /** Called for a response with status 200. */
  opened(headers: Readonly<Record<string, string | undefined>>): void;
  /** Called with each chunk of the body. */
  text(piece: string): void;
  /** Called once, with null if an opened stream ended normally, or `unreadable` if the platform cannot stream responses. */
  ended(result: HttpResult | 'unreadable' | null): void;
}

export interface ClientPorts {
  readonly http: HttpPort & {
    /** Like `send`, but streams the response. */
    open(gateway: number, request: HttpRequest, handlers: StreamHandlers): Cancel;
  };
  /** Set if the token, rather than `user`, says whose changes these are. */
  readonly holder?: TokenHolder | undefined;
  /** Maximum number of calls in flight, apart from writes to the list. */
  readonly callsMax: number;
  readonly clock: ClientClock;
  /** Uniform in [0, 1). */
  random(): number;
  /** Null keeps the session in memory only. */
  readonly storage: ClientStorage | null;
  /** Whether the page is hidden behind another tab or app. */
  isHidden(): boolean;
  /** Calls `listener` when the network comes back, and when the page is hidden or shown. */
  onWake(listener: () => void): Cancel;
}
