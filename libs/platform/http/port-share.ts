/** Lets a process leave a port that it shares (shared-port.ts) to the other processes for a while, without closing its HTTP server. */
import type { Server as HttpServer } from 'node:http';
import { type AddressInfo, Server } from 'node:net';
import { SOCKET_OPTIONS } from './shared-port.js';

export class PortShare {
  readonly #address: AddressInfo;
  #isWithdrawn = false;
  #restore: (() => void) | null = null;

  /** @param extraSockets the result of `listenOnSharedPort` */
  constructor(
    private readonly http: HttpServer,
    private readonly extraSockets: readonly Server[],
  ) {
    this.#address = http.address() as AddressInfo;
  }

  /** Whether the server's sockets are closed, or are still being opened again. */
  get isAbsent(): boolean {
    return this.#restore !== null;
  }

  /** Accepts no more connections, and asks the clients of open connections to close them after their next response. */
  withdraw(): void {
    if (this.#isWithdrawn) return;
    this.#isWithdrawn = true;
    this.#restore ??= this.#hideAbsence();
    // The `close` of an HTTP server would also close idle connections, on which a request may be arriving.
    for (const server of [this.http, ...this.extraSockets]) Server.prototype.close.call(server);
  }

  /** A failure to listen is an `error` event of the server. */
  rejoin(): void {
    if (!this.#isWithdrawn) return;
    this.#isWithdrawn = false;
    const { address: host, port } = this.#address;
    for (const server of [this.http, ...this.extraSockets]) server.listen({ ...SOCKET_OPTIONS, host, port });
  }

  /** Call this before the server is closed for good. */
  end(): void {
    this.#restore?.();
    this.#restore = null;
  }

  /** The server's listeners take `close` for its end and `listening` for its start, so they must see neither. */
  #hideAbsence(): () => void {
    const { http } = this;
    const { maxRequestsPerSocket } = http;
    const emit = http.emit.bind(http) as (event: string, ...values: unknown[]) => boolean;
    http.maxRequestsPerSocket = 1;
    http.emit = (event: string, ...values: unknown[]): boolean => {
      if (event === 'listening' && !this.#isWithdrawn) this.end();
      return event !== 'close' && event !== 'listening' && emit(event, ...values);
    };
    return () => void Object.assign(http, { emit, maxRequestsPerSocket });
  }
}
