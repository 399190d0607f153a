/** Makes the gateway listen with several sockets on one port, so that it accepts connections quickly under overload. */
import type { Server as HttpServer } from 'node:http';
import type { Server } from 'node:net';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { listenOnSharedPort } from '@app/http';

/**
 * @param address with port 0 for any free port
 * @returns the additional sockets, to be closed with the application
 * @throws EADDRINUSE and other errors of binding
 */
export function listen(
  app: NestFastifyApplication,
  address: { readonly host: string; readonly port: number },
): Promise<readonly Server[]> {
  return listenOnSharedPort(app.getHttpServer() as HttpServer, address, (options) => app.listen(options));
}
