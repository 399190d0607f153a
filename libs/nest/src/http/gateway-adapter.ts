/** Nest's Fastify adapter with the gateway's limits. This is the only file of the gateway that loads Fastify. */
import type { Server } from 'node:http';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import type { FastifyHttpOptions, FastifyInstance } from 'fastify';
import { withHttpStatus } from '@app/circuit/nest';
import type { HttpLayer } from './http-layer.js';
import { BODY_MAX_BYTES, HEADERS_MAX_BYTES, RECEIVE_TIMEOUT_MS } from './limits.js';
import { parseQuery } from './query.js';

type ErrorHandler = Parameters<FastifyAdapter['setErrorHandler']>[0];

interface Attached {
  layer: HttpLayer;
  onError: ErrorHandler;
}

export class GatewayAdapter extends FastifyAdapter {
  /** Holds the layer for Fastify's callbacks. The layer is attached later, because Nest needs the adapter before any provider. */
  readonly #attached: Attached;

  constructor() {
    const attached = {} as Attached;
    const options: FastifyHttpOptions<Server> = {
      logger: false,
      genReqId: ({ headers }) => attached.layer.traceIdOf(headers),
      requestIdHeader: false,
      bodyLimit: BODY_MAX_BYTES,
      requestTimeout: RECEIVE_TIMEOUT_MS,
      // By default, Node checks for timed-out requests only every 30 s.
      http: {
        maxHeaderSize: HEADERS_MAX_BYTES,
        headersTimeout: RECEIVE_TIMEOUT_MS,
        connectionsCheckingInterval: 1_000,
        requireHostHeader: false,
      },
      // Accept long path parameters here. The schemas limit the length of ids, and give a better message than the router's 414.
      routerOptions: { maxParamLength: HEADERS_MAX_BYTES, ignoreTrailingSlash: true, querystringParser: parseQuery },
      frameworkErrors: (error, request, reply) => attached.layer.onFrameworkError(error, request, reply),
      clientErrorHandler: (error, socket) => attached.layer.protocolErrors.answer(error, socket),
    };
    super(options);
    this.#attached = attached;
    // Nest sets its handler last. A route that was added earlier, as by `SwaggerModule.setup`, would respond to a 401 with 500.
    super.setErrorHandler(function (...args) {
      return attached.onError.apply(this, args);
    });
    // The hook is added here, so that it runs before any Nest middleware.
    this.getInstance<FastifyInstance>().addHook('onRequest', (request, reply, done) =>
      attached.layer.onRequest(request, reply, done),
    );
  }

  /** Installs the layer's hooks. Call it before any route is added. */
  attach(layer: HttpLayer): void {
    this.#attached.layer = layer;
    layer.install(this.getInstance());
  }

  override setErrorHandler(handler: ErrorHandler): ReturnType<FastifyAdapter['setErrorHandler']> {
    this.#attached.onError = handler;
    return this.getInstance();
  }

  /** Does nothing, because the layer installs a parser for JSON only. Nest's parsers would also accept form data. */
  override registerParserMiddleware(): void {}

  /** Fails, because Nest's CORS would neither expose the tokens nor cover the requests that are rejected before routing. */
  override enableCors(): never {
    throw new Error('A gateway does not support enableCors(). List the allowed origins in TRIPTYCH_CORS instead.');
  }

  /** Gives the errors of `HttpLayer` their HTTP status, so that custom exception filters respond correctly. */
  override mapException(error: unknown): unknown {
    return withHttpStatus(super.mapException(error));
  }

  /** Drains the server. Nest awaits this before its first shutdown hook, so the last requests can still use every provider. */
  override beforeClose(): any {
    return this.#attached.layer.listener.drain(this.getHttpServer() as Server).then(() => super.beforeClose());
  }
}
