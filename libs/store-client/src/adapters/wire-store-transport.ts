/** Calls store nodes over the wire. Each has one connection, opened by the first call and kept open by its WireClient. */
import { TriptychError, type CallContext } from '@app/contracts';
import { decodeClientReply, encodeClientRequest } from '@app/store';
import type { Clock, Random } from '@app/time';
import {
  type CallAccount,
  type CallSink,
  type ConnectionEvent,
  type LinkFaults,
  sumOfAccounts,
  WireClient,
  type WireIdentity,
  type WireNetwork,
  type WireState,
} from '@app/wire';
import { Observable, type Subscriber } from 'rxjs';
import { addressText, type NodeAddress, type StoreTransport } from '../store-transport.js';

export interface WireStoreTransportOptions {
  readonly identity: WireIdentity;
  readonly network: WireNetwork;
  readonly clock: Clock;
  readonly random: Random;
  readonly faults?: LinkFaults;
  readonly onConnection?: (event: ConnectionEvent) => void;
}

interface Connection {
  readonly client: WireClient;
  /** Stays the same during an attempt to connect, which proves nothing until it has ended. */
  state: WireState['kind'];
}

export class WireStoreTransport implements StoreTransport {
  readonly #connections = new Map<string, Connection>();
  #closed = false;

  constructor(private readonly options: WireStoreTransportOptions) {}

  call(to: NodeAddress, pattern: string, payload: unknown, context: CallContext): Observable<unknown> {
    return new Observable((caller) => {
      const { client } = this.#connectionTo(to);
      return client.begin(
        pattern,
        encodeClientRequest(pattern, payload, client.version),
        context,
        new Decoding(pattern, caller, this.options.identity),
      );
    });
  }

  isDown(node: NodeAddress): boolean {
    return this.#connections.get(keyOf(node))?.state === 'down';
  }

  /** 'idle' until there was a connection; 'down' also during the next attempt to connect. */
  stateOf(node: NodeAddress): WireState['kind'] {
    return this.#connections.get(keyOf(node))?.state ?? 'idle';
  }

  account(): CallAccount {
    return sumOfAccounts([...this.#connections.values()].map(({ client }) => client.account()));
  }

  /** Closes the connections to all other nodes: those that left the ring, and seeds that are not in it. */
  retain(nodes: readonly NodeAddress[]): void {
    const kept = new Set(nodes.map(keyOf));
    for (const [key, { client }] of [...this.#connections]) {
      if (kept.has(key)) continue;
      this.#connections.delete(key);
      client.close();
    }
  }

  close(): void {
    this.#closed = true;
    for (const { client } of this.#connections.values()) client.close();
  }

  #connectionTo(node: NodeAddress): Connection {
    const key = keyOf(node);
    const known = this.#connections.get(key);
    if (known !== undefined) return known;
    const address = { host: node.host, port: node.port };
    const client = new WireClient({
      ...this.options,
      address,
      limits: NO_REST,
      ...(node.node !== undefined && { peer: node.node }),
    });
    const connection: Connection = { client, state: 'idle' };
    client.state$.subscribe(({ kind }) => {
      if (kind !== 'connecting') connection.state = kind;
    });
    this.#connections.set(key, connection);
    if (this.#closed) client.close();
    return connection;
  }
}

/** Heartbeats never pause: no request should be the first to find a broken connection. */
const NO_REST = { keepaliveMs: 0 };

class Decoding implements CallSink {
  constructor(
    private readonly pattern: string,
    private readonly caller: Subscriber<unknown>,
    private readonly own: WireIdentity,
  ) {}

  next(payload: unknown): void {
    let reply: unknown;
    try {
      reply = decodeClientReply(this.pattern, payload);
    } catch (error) {
      return this.caller.error(error);
    }
    this.caller.next(reply);
  }

  error(error: unknown): void {
    this.caller.error(
      isMistakenTable(error, this.own)
        ? new TriptychError('REQUEST_INVALID', `unknown table ${String(error.details['table'])}`, {}, { cause: error })
        : error,
    );
  }

  complete(): void {
    this.caller.complete();
  }
}

/** A table that neither the node nor this process has: no other node will have it either. */
const isMistakenTable = (error: unknown, { tables }: WireIdentity): error is TriptychError =>
  error instanceof TriptychError &&
  error.code === 'STORE_TABLE_UNKNOWN' &&
  tables !== undefined &&
  !Object.hasOwn(tables, String(error.details['table']));

/** Includes the name: another node may later have the same address. */
function keyOf(node: NodeAddress): string {
  let key = keys.get(node);
  if (key === undefined) keys.set(node, (key = `${addressText(node)}/${node.node ?? ''}`));
  return key;
}

const keys = new WeakMap<NodeAddress, string>();
