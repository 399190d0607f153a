/**
 * A Nest ClientProxy for the wire protocol. Use it as `send(pattern, new WireRecord(payload, context))`. Calling the WireClient
 * that `unwrap()` returns costs half as much.
 */
import type { CallContext } from '@app/contracts';
import { ClientProxy, type ReadPacket, type WritePacket } from '@nestjs/microservices';
import { filter, firstValueFrom, ignoreElements, lastValueFrom, type Observable } from 'rxjs';
import { WireClient, type WireClientOptions } from '../wire-client.js';

/** Wraps a payload for `WireClientProxy.send` or `emit`, so that the call carries its own deadline, trace id and principal. */
export class WireRecord {
  constructor(
    readonly payload: unknown,
    readonly context: CallContext,
  ) {}
}

/** The options of a `WireClient`, plus the context for calls that are sent without one. */
export interface WireClientProxyOptions extends WireClientOptions {
  /** Provides the context for calls that are not wrapped in a WireRecord. */
  readonly defaultContext: () => CallContext;
}

export class WireClientProxy extends ClientProxy {
  readonly client: WireClient;

  constructor(private readonly options: WireClientProxyOptions) {
    super();
    this.client = new WireClient(options);
  }

  /** Resolves when the connection attempt ends, even if it failed. The call that follows reports the failure. */
  override async connect(): Promise<void> {
    if (this.client.isConnected) return;
    this.client.connect();
    await firstValueFrom(this.client.state$.pipe(filter(({ kind }) => kind !== 'connecting')));
  }

  override close(): void {
    this.client.close();
  }

  override unwrap<T>(): T {
    return this.client as T;
  }

  /** Like `send` with a WireRecord, for callers that cannot import this module, such as `overClientProxy`. */
  sendWithContext(pattern: string, payload: unknown, context: CallContext): Observable<unknown> {
    return this.client.call(pattern, payload, context);
  }

  protected override publish(packet: ReadPacket, callback: (packet: WritePacket) => void): () => void {
    const subscription = this.#call(packet).subscribe({
      next: (response) => callback({ response }),
      error: (err: unknown) => callback({ err }),
      complete: () => callback({ isDisposed: true }),
    });
    return () => subscription.unsubscribe();
  }

  /** Implements Nest's `emit`. Resolves when the peer has accepted the event, not when it is sent. */
  protected override async dispatchEvent<T = unknown>(packet: ReadPacket): Promise<T> {
    return lastValueFrom(this.#call(packet).pipe(ignoreElements()), { defaultValue: undefined as T });
  }

  #call({ pattern, data }: ReadPacket) {
    const { payload, context } =
      data instanceof WireRecord ? data : { payload: data as unknown, context: this.options.defaultContext() };
    return this.client.call(this.normalizePattern(pattern as string), payload, context);
  }
}
