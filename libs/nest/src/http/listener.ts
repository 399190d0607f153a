import type { Server as HttpServer } from 'node:http';
import type { AddressInfo, Server } from 'node:net';
import { Injectable } from '@nestjs/common';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import type { TriptychError } from '@app/contracts';
import { connectionLimitError, listenOnSharedPort, PortShare } from '@app/http';
import { Drain } from './drain.js';

/** Listens with several sockets on one port, so that the gateway accepts connections quickly under overload. */
@Injectable()
export class Listener {
  #share: PortShare | undefined;
  #extraSockets: readonly Server[] = [];
  #server: HttpServer | undefined;
  #notice: Promise<void> | undefined;
  #drained: Promise<void> | undefined;

  constructor(private readonly draining: Drain) {}

  /**
   * @param address port 0 selects a free port
   * @returns the port
   * @throws EADDRINUSE and other bind errors
   */
  async listen(app: NestFastifyApplication, address: Parameters<typeof listenOnSharedPort>[1]): Promise<number> {
    const server = (this.#server = app.getHttpServer() as HttpServer);
    this.#extraSockets = await listenOnSharedPort(server, address, (options) => app.listen(options));
    this.#share = new PortShare(server, this.#extraSockets);
    // An operator may have drained the gateway during its warm-up.
    void this.#notice?.then(() => this.drain(server));
    return (server.address() as AddressInfo).port;
  }

  /** Returns why a new connection would be rejected, or null. */
  unavailableReason(): TriptychError | null {
    return this.#server === undefined ? null : connectionLimitError(this.#server);
  }

  /** Leaves the port to the other workers of the host, or returns to it. It does nothing once a drain has been announced. */
  setWithdrawn(isWithdrawn: boolean): void {
    if (this.draining.announced) return;
    if (isWithdrawn) this.#share?.withdraw();
    else this.#share?.rejoin();
  }

  /** Resolves when the last connection has closed, or immediately if the server is not listening. */
  drain(server: HttpServer): Promise<void> {
    const isOpen = server.listening || this.#share?.isAbsent === true;
    this.#share?.end();
    return (this.#drained ??= new Promise((resolve) =>
      isOpen ? this.draining.begin(server, resolve, this.#extraSockets) : resolve(),
    ));
  }

  /** Announces a drain, unless one has been announced, and resolves when the last connection has closed. */
  async retire(noticeMs: number): Promise<void> {
    const { draining } = this;
    this.#notice ??= new Promise((over) => (draining.announced ? draining.onBegin(over) : draining.announce(noticeMs, over)));
    await this.#notice;
    if (this.#server !== undefined) await this.drain(this.#server);
  }
}
