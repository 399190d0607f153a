/**
 * The transport of a Nest microservice that implements declared services with `@MessagePattern('service.method')` handlers. It
 * sends the same messages as `serveService`, so gateways of earlier releases can call it too.
 */
import { Logger } from '@nestjs/common';
import { catchError } from 'rxjs';
import { systemClock } from '@app/time';
import { tcpNetwork, tlsNetwork, type TlsNetworkOptions, type WireHandler, type WireReport } from '@app/wire';
import { WireTransport } from '@app/wire/nest';
import { checkHostedRights } from '../remote/hosted-rights.js';
import { inEnvelopes, withTimeToReply } from '../remote/serve-service.js';
import { microserviceError } from '../transports/service-errors.js';

/** The cluster, name, listening address and TLS certificates of a microservice that uses `ServiceTransport`. */
export interface ServiceTransportOptions {
  /** The id of the cluster. Callers from other clusters are rejected. */
  readonly clusterId: string;
  /** The name of this process. With TLS, its certificate must be issued for `service/NAME`. */
  readonly name: string;
  /** The address to listen on. Default: 127.0.0.1. */
  readonly host?: string;
  /** The port to listen on. 0 selects a free port. */
  readonly port: number;
  /** Enables mutual TLS. The directory contains ca.crt, tls.crt and tls.key. */
  readonly tls?: Omit<TlsNetworkOptions, 'clock'>;
  /** How long calls in flight may take to finish when the application closes, in ms. Default: 5,000. */
  readonly drainGraceMs?: number;
}

const logger = new Logger('ServiceTransport');

/**
 * Serves `@MessagePattern('SERVICE.METHOD')` handlers to callers that use `overWire`. A handler's deadline is up to 20 ms earlier than
 * its caller's, which leaves time to send the response.
 */
export class ServiceTransport extends WireTransport {
  /** @throws Error if an option is missing, or the certificates cannot be read */
  constructor({ clusterId, name, host = '127.0.0.1', port, tls, drainGraceMs = 5_000 }: ServiceTransportOptions) {
    if (!clusterId || !name || !Number.isInteger(port)) throw new Error('ServiceTransport needs a clusterId, a name and a port.');
    super({
      address: { host, port },
      // A service has no tables, so it is compatible with every schema.
      identity: { clusterId, name, role: 'service', schemaHash: '', tables: {} },
      network: tls === undefined ? tcpNetwork() : tlsNetwork({ ...tls, clock: systemClock }),
      clock: systemClock,
      drainGraceMs,
      report,
    });
  }

  protected override nestHandler(pattern: string): WireHandler | undefined {
    const handler = super.nestHandler(pattern);
    if (handler === undefined) return undefined;
    return inEnvelopes(pattern, (request, context, peer, demand) => {
      if (peer.rights) checkHostedRights(peer.rights, pattern);
      return handler(request, withTimeToReply(context, systemClock), peer, demand).pipe(
        catchError((error: unknown) => {
          // Nest's filters turn exceptions into plain objects. The wire layer reports an Error that they let through.
          throw error instanceof Error ? error : microserviceError(pattern.split('.')[0]!, error);
        }),
      );
    });
  }
}

function report(event: WireReport): void {
  if (event.kind === 'handler-failed') logger.error(event.error);
  if (event.kind === 'peer-refused') logger.warn(`Rejected a connection from ${event.peer.remote}: ${event.error.message}`);
}
