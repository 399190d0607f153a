/**
 * The layer that every request of a gateway or of an existing application passes first. It works on Node's own request and
 * response, so no platform, guard or exception filter can drop a header.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { Inject, Injectable } from '@nestjs/common';
import { EXPOSED_HEADERS, keepRequestOrder } from '@app/http';
import { LiveSettings } from '@app/settings';
import type { Clock } from '@app/time';
import { AccessControl, isOpen } from '../access/access-control.js';
import { DRAINED, servedBy } from '../http/consistency-header.js';
import { Drain } from '../http/drain.js';
import { LateArrivals } from '../http/late-arrivals.js';
import { CLOCK, ProcessName } from '../tokens.js';
import { Exchange, findExchange, type RequestHost } from './exchange.js';
import { RequestContexts } from './request-contexts.js';
import { beforeHead, type ReplyHeaders, type ResponseHead } from './response-head.js';

@Injectable()
export class RequestLayer {
  readonly #servedBy: string;

  constructor(
    @Inject(CLOCK) private readonly clock: Clock,
    process: ProcessName,
    private readonly settings: LiveSettings,
    private readonly access: AccessControl,
    private readonly contexts: RequestContexts,
    private readonly lateArrivals: LateArrivals,
    private readonly drain: Drain,
  ) {
    this.#servedBy = servedBy(process);
  }

  /** Becomes the server's only request listener. Call it before the server listens. */
  attach(server: Server, host: RequestHost): void {
    this.lateArrivals.follow(server);
    keepRequestOrder(server, (raw, response) => void this.begin(raw, response, host));
  }

  /** Returns the request's exchange. A platform calls this too, for the requests that bypass its server, as in `app.inject`. */
  begin(raw: IncomingMessage, response: ServerResponse, host: RequestHost): Exchange {
    const known = findExchange(raw);
    if (known !== undefined) return known;
    const exchange = new Exchange(raw, response, host, this.clock);
    exchange.hasLateHeaders = this.lateArrivals.noteArrival(raw) > 0;
    beforeHead(response, (head) => this.#complete(exchange, head));
    return exchange;
  }

  #complete(exchange: Exchange, head: ResponseHead): void {
    const { raw, traceId, context } = exchange;
    const { isDrained } = this.settings.current;
    const node = context?.scope.achieved?.node;
    // A device attributes a response without this header to a captive portal.
    head.header('served-by', this.#servedBy + (node === undefined ? '' : `; node=${node}`) + (isDrained ? DRAINED : ''));
    const cacheControl = head.getHeader('cache-control') as string | undefined;
    if (traceId !== undefined) {
      head.header('trace-id', traceId);
      // The response can have the device's session token.
      if (cacheControl === undefined) head.header('cache-control', 'no-store');
    }
    // A cache would replay the time.
    if (!cacheControl?.toString().includes('max-age')) head.header('gateway-time', String(Math.floor(this.clock.wallMs())));
    // A device resolves the name of a region again only when it opens a new connection.
    if ((isDrained || this.drain.announced) && raw.httpVersionMajor === 1) head.header('connection', 'close');
    this.contexts.report(exchange, head);
    if (this.access.isExternal) exposeHeaders(head);
    if (raw.headers['drop-response'] && head.statusCode < 300) this.#drop(exchange);
  }

  /**
   * Closes the connection of a successful write without a response, so that a drill can find out whether a load balancer repeats
   * writes. That can make a load balancer avoid this process, so the caller must be one that may act for every user.
   */
  #drop({ isWrite, caller, raw }: Exchange): void {
    if (isWrite && (isOpen(this.access) || caller.principal.kind !== 'device')) raw.socket.destroy();
  }
}

/** Lets a browser read the tokens, if the application has allowed its origin. */
function exposeHeaders(head: ReplyHeaders): void {
  if (head.getHeader('access-control-allow-origin') === undefined) return;
  const exposed = [(head.getHeader('access-control-expose-headers') ?? []) as string | string[], EXPOSED_HEADERS].flat();
  head.header('access-control-expose-headers', exposed.join(', '));
}
