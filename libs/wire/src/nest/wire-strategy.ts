/**
 * A Nest microservice transport for the wire protocol: `{ strategy: new WireTransport({...}) }`. Handlers are ordinary
 * `@MessagePattern` methods whose Observables are unsubscribed when the caller cancels. A handler for which Nest's dispatch
 * costs too much can bypass it with `handle`.
 */
import { type CustomTransportStrategy, Server, type MessageHandler } from '@nestjs/microservices';
import { EMPTY, finalize, lastValueFrom, Observable, throwError, type Subscriber } from 'rxjs';
import type { WireAddress } from '../byte-channel.js';
import type { WireHandler } from '../wire-handler.js';
import { WireServer, type WireServerOptions } from '../wire-server.js';
import { WireContext } from './wire-context.js';

/** The options of a `WireServer`, plus the address to listen on and the time allowed for draining. */
export interface WireTransportOptions extends WireServerOptions {
  readonly address: WireAddress;
  /** How long calls in flight may take to finish when Nest closes the application, in ms. */
  readonly drainGraceMs: number;
}

/** Runs the transport on a server that is not listening yet. */
interface ExistingServerOptions extends Pick<WireTransportOptions, 'address' | 'drainGraceMs'> {
  readonly server: WireServer;
}

type StartHook = (transportId: symbol, context: unknown, done: () => Promise<unknown>) => void;
type EndHook = (transportId: symbol, context: unknown) => void;

/** A Nest microservice strategy that serves `@MessagePattern` handlers over the wire protocol, and drains their calls on close. */
export class WireTransport extends Server implements CustomTransportStrategy {
  override readonly transportId = Symbol('wire');
  readonly server: WireServer;
  #port: number | undefined;
  #onStart: StartHook = (_transportId, _context, done) => void done();
  #onEnd: EndHook = () => {};

  constructor(private readonly options: WireTransportOptions | ExistingServerOptions) {
    super();
    this.server = 'server' in options ? options.server : new WireServer(options);
    this.server.otherwise((pattern) => this.nestHandler(pattern));
  }

  /** The bound port, available once `listen` has called back. */
  get port(): number | undefined {
    return this.#port;
  }

  /** Adds a handler that bypasses Nest's dispatch. See `WireServer.handle` for `encode`. */
  handle<Value>(pattern: string, handler: WireHandler<Value>, encode?: (value: Value, version: number) => unknown): this {
    this.server.handle(pattern, handler, encode);
    return this;
  }

  override listen(callback: (error?: unknown) => void): void {
    // The server keeps statistics only for registered patterns. A handler that was added with `handle` takes precedence.
    const registered = this.server.callsByPattern();
    for (const pattern of this.getHandlers().keys())
      if (!registered.has(pattern)) this.server.handle(pattern, this.nestHandler(pattern)!);
    this.server
      .listen(this.options.address)
      .subscribe({ next: (port) => (this.#port = port), error: callback, complete: () => callback() });
  }

  override close(): Promise<void> {
    return lastValueFrom(this.server.drain(this.options.drainGraceMs), { defaultValue: undefined });
  }

  override on(): never {
    throw new Error('WireTransport does not emit events. Use the `report` option to observe connections.');
  }

  /** Looks up patterns as plain names. Nest's lookup first tries to parse them as JSON, which creates an error per message. */
  override getHandlerByPattern(pattern: string): MessageHandler | null {
    return this.getHandlers().get(pattern) ?? null;
  }

  override unwrap<T>(): T {
    return this.server as T;
  }

  /** Nest keeps its hooks in protected members that vary between versions, and that early versions of Nest 11 lack. */
  override setOnProcessingStartHook(hook: StartHook): void {
    super.setOnProcessingStartHook(hook as never);
    this.#onStart = hook;
  }

  override setOnProcessingEndHook(hook: EndHook): void {
    super.setOnProcessingEndHook(hook as never);
    this.#onEnd = hook;
  }

  protected nestHandler(pattern: string): WireHandler | undefined {
    const handler = this.getHandlerByPattern(pattern);
    if (handler === null) return undefined;
    return (payload, context, peer, demand) =>
      new Observable((caller) => {
        const wireContext = new WireContext([context, peer, demand, pattern]);
        if (handler.isEventHandler === true) this.#event(pattern, payload, wireContext, caller);
        else this.#request(handler, payload, wireContext, caller);
      });
  }

  /** Runs Nest's hooks around the handler. They are asynchronous, so the caller may cancel before they finish. */
  #request(handler: MessageHandler, payload: unknown, context: WireContext, caller: Subscriber<unknown>): void {
    const produce = async (): Promise<Observable<unknown>> => {
      try {
        const stream$ = this.transformToObservable(await handler(payload, context)) as Observable<unknown>;
        return caller.closed ? EMPTY : stream$;
      } catch (error) {
        return throwError(() => error);
      }
    };
    // Unlike Nest's `send`, this forwards values without queuing, and unsubscribes from the stream when the caller cancels.
    this.#onStart(this.transportId, context, async () => {
      const stream$ = (await produce()).pipe(finalize(() => this.#onEnd(this.transportId, context)));
      caller.add(
        stream$.subscribe({
          next: (value) => caller.next(value),
          error: (error) => caller.error(error),
          complete: () => caller.complete(),
        }),
      );
    });
  }

  /** Handles an event, which has no response. The call completes once the handlers have started. */
  #event(pattern: string, payload: unknown, context: WireContext, caller: Subscriber<unknown>): void {
    this.handleEvent(pattern, { pattern, data: payload }, context).then(
      () => caller.complete(),
      (error: unknown) => caller.error(error),
    );
  }
}
