/**
 * Stops a write that its client has given up, because it could undo a later write that went through another zone. Such a write
 * arrives when a network cut ends, or was waiting when the process was frozen. Any request with an unsafe method counts as a write.
 *
 * The last step before a route's handler checks three things: the connection is still open, the deadline has not passed, and
 * neither has the time in `Write-Expires`. That header works through proxies that do not pass a hang-up on. A client computes it
 * from `Gateway-Time`, so its own clock does not matter.
 */
import { Inject, Injectable } from '@nestjs/common';
import { TriptychError } from '@app/contracts';
import { unlessHungUp } from '@app/http';
import type { Clock } from '@app/time';
import type { Exchange } from '../request/exchange.js';
import { CLOCK } from '../tokens.js';
import { LateArrivals } from './late-arrivals.js';

type Done = (error?: TriptychError) => void;

/** Each check calls `done` unless the client has hung up, in which case it calls `gone`. */
@Injectable()
export class AbandonedWrites {
  constructor(
    @Inject(CLOCK) private readonly clock: Clock,
    private readonly lateArrivals: LateArrivals,
  ) {}

  /** Reads `Write-Expires`, and returns REQUEST_INVALID or WRITE_EXPIRED if the write must not run. */
  readExpiry(exchange: Exchange): TriptychError | undefined {
    const header = exchange.raw.headers['write-expires'];
    if (!header) return undefined;
    if (!/^\d{1,16}$/.test(String(header)))
      return new TriptychError('REQUEST_INVALID', 'Write-Expires must be a Unix time in whole milliseconds');
    exchange.expiresMs = this.clock.monotonicMs() + (Number(header) - this.clock.wallMs());
    return this.#expiryError(exchange);
  }

  /** The first check, once the body has arrived. It delays a write that may have been sent during a partition. */
  atBody(exchange: Exchange, done: Done, gone?: () => void): void {
    if (exchange.raw.headers['write-expires']) return done(this.readExpiry(exchange));
    if (!this.lateArrivals.hold(exchange, () => this.beforeHandler(exchange, done, gone))) done();
  }

  /** The last check. */
  beforeHandler(exchange: Exchange, done: Done, gone?: () => void): void {
    const { raw } = exchange;
    const check = (): void => done(this.#expiryError(exchange));
    // The socket of an HTTP/2 request is shared, and must not be read from here.
    if (raw.httpVersionMajor === 1) unlessHungUp(raw.socket, check, gone);
    else (exchange.isAbandoned() ? gone : check)?.();
  }

  #expiryError({ expiresMs }: Exchange): TriptychError | undefined {
    if (this.clock.monotonicMs() < expiresMs) return undefined;
    return new TriptychError('WRITE_EXPIRED', 'the time in Write-Expires has passed', {
      gatewayTime: Math.floor(this.clock.wallMs()),
    });
  }
}
