import type { Server as HttpServer } from 'node:http';
import type { AddressInfo, Server } from 'node:net';
import { Injectable } from '@nestjs/common';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { listenOnSharedPort } from '@app/http';
import { Drain } from './drain.js';

/** Listens with several sockets on one port, so that the gateway accepts connections quickly under overload. */
@Injectable()
export class Listener {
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
    return (server.address() as AddressInfo).port;
  }

  /** Resolves when the last connection has closed, or immediately if the server is not listening. */
  drain(server: HttpServer): Promise<void> {
    return (this.#drained ??= new Promise((resolve) =>
      server.listening ? this.draining.begin(server, resolve, this.#extraSockets) : resolve(),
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
