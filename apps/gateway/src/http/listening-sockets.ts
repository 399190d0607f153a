/** Makes the gateway listen with several sockets on one port, so that it accepts connections quickly under overload. */
import type { Server as HttpServer } from 'node:http';
import type { Server } from 'node:net';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { listenOnSharedPort } from '@app/http';

/**
 * @param address port 0 selects a free port
 * @returns the additional sockets, which must be closed with the application
 * @throws EADDRINUSE and other bind errors
 */
export function listen(
  app: NestFastifyApplication,
  address: { readonly host: string; readonly port: number },
): Promise<readonly Server[]> {
  return listenOnSharedPort(app.getHttpServer() as HttpServer, address, (options) => app.listen(options));
}
