import type { Server as HttpServer } from 'node:http';
import type { AddressInfo, Server } from 'node:net';
import { Injectable } from '@nestjs/common';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { listenOnSharedPort } from '@app/http';
import { Drain } from './drain.js';

/** Listens with several sockets on one port, so that the gateway accepts connections quickly under overload. */
@Injectable()
export class Listener {
  #sockets: { readonly server: HttpServer; readonly extra: readonly Server[] } | null = null;

  constructor(private readonly draining: Drain) {}

  /**
   * @param address port 0 selects a free port
   * @returns the port
   * @throws EADDRINUSE and other bind errors
   */
  async listen(app: NestFastifyApplication, address: { readonly host: string; readonly port: number }): Promise<number> {
    const server = app.getHttpServer() as HttpServer;
    this.#sockets = { server, extra: await listenOnSharedPort(server, address, (options) => app.listen(options)) };
    return (server.address() as AddressInfo).port;
  }

  /** Resolves when the last connection has closed, or immediately if `listen` was not called. */
  drain(): Promise<void> {
    const sockets = this.#sockets;
    this.#sockets = null;
    return new Promise((resolve) => (sockets === null ? resolve() : this.draining.begin(sockets.server, resolve, sockets.extra)));
  }
}
