/** Calls store nodes over the wire protocol. Each node has one persistent connection, which the first call opens. */
import { PATTERNS, TriptychError, type CallContext } from '@app/contracts';
import { decodeClientReply, encodeClientRequest } from '@app/store';
import type { Clock, Random } from '@app/time';
import {
  type CallAccount,
  type CallSink,
  type ConnectionEvent,
  connectionLimits,
  CreditWindow,
  DEFAULT_WIRE_LIMITS,
  type LinkFaults,
  sumOfAccounts,
  WireClient,
  type WireIdentity,
  type WireNetwork,
  type WireState,
} from '@app/wire';
import { defer, Observable, type Subscriber, tap } from 'rxjs';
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
  /** The last settled state. It does not change while a connection attempt is in progress. */
  state: WireState['kind'];
}

/** With the default window, a node could fill the connection with parts of rows faster than this process takes them. */
const FIRST_ROW_WINDOW = 4;

/** Widens the window to the default after the first complete event, so that an idle watch rarely sends credit. */
function creditorOf(window: CreditWindow): (event: unknown) => void {
  const { creditWindow } = DEFAULT_WIRE_LIMITS;
  let isWide = false;
  let count = 0;
  return (event) => {
    if (!isWide) {
      isWide = !(event as { readonly more?: boolean }).more;
      window.taken(isWide ? 1 + creditWindow - window.size : 1);
    } else if (++count % (creditWindow / 2) === 0) window.taken(creditWindow / 2);
  };
}

export class WireStoreTransport implements StoreTransport {
  readonly #connections = new Map<string, Connection>();
  #nodeCount = 0;
  #closed = false;

  constructor(private readonly options: WireStoreTransportOptions) {}

  call(to: NodeAddress, pattern: string, payload: unknown, context: CallContext): Observable<unknown> {
    if (pattern !== PATTERNS.watch) return this.#call(to, pattern, payload, context);
    return defer(() => {
      const window = new CreditWindow(FIRST_ROW_WINDOW);
      return this.#call(to, pattern, payload, context, window).pipe(tap(creditorOf(window)));
    });
  }

  #call(to: NodeAddress, pattern: string, payload: unknown, context: CallContext, window?: CreditWindow): Observable<unknown> {
    return new Observable((caller) => {
      const { client } = this.#connectionTo(to);
      return client.begin(
        pattern,
        encodeClientRequest(pattern, payload),
        context,
        new Decoding(pattern, caller, this.options.identity),
        window,
      );
    });
  }

  isDown(node: NodeAddress): boolean {
    return this.#connections.get(keyOf(node))?.state === 'down';
  }

  /** Returns 'idle' until the first connection attempt ends. A node stays 'down' while the client reconnects. */
  stateOf(node: NodeAddress): WireState['kind'] {
    return this.#connections.get(keyOf(node))?.state ?? 'idle';
  }

  account(): CallAccount {
    return sumOfAccounts([...this.#connections.values()].map(({ client }) => client.account()));
  }

  /**
   * Keeps only the connections to `nodes`. This closes the connections to former members and to seeds that are not in the ring.
   */
  retain(nodes: readonly NodeAddress[]): void {
    this.#nodeCount = nodes.length;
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

  protected keepaliveMsTo(_node: NodeAddress): number {
    return keepaliveMsFor(this.#nodeCount);
  }

  #connectionTo(node: NodeAddress): Connection {
    const key = keyOf(node);
    const known = this.#connections.get(key);
    if (known !== undefined) return known;
    const address = { host: node.host, port: node.port };
    const client = new WireClient({
      ...this.options,
      address,
      isRoutine,
      limits: { ...connectionLimits(this.#nodeCount - 1), keepaliveMs: this.keepaliveMsTo(node) },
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

/** The gateway's own polls. No request from a client has this priority. */
const isRoutine = ({ priority, principal }: CallContext): boolean => priority === 'background' && principal.kind === 'service';

const NODES_AT_FULL_RATE = 9;

/**
 * Keeps heartbeats running on unused connections, so that a broken connection is detected before a request needs it. In a large
 * cluster, the total heartbeat rate is capped at the rate for NODES_AT_FULL_RATE nodes.
 */
const keepaliveMsFor = (nodeCount: number): number =>
  nodeCount <= NODES_AT_FULL_RATE ? 0 : (DEFAULT_WIRE_LIMITS.heartbeatIntervalMs * nodeCount) / NODES_AT_FULL_RATE;

/** Passes the decoded responses and the errors of a call to its caller. */
export class Decoding implements CallSink {
  constructor(
    private readonly pattern: string,
    private readonly caller: Subscriber<unknown>,
    private readonly own: WireIdentity,
    readonly sharesValues = false,
  ) {}

  next(payload: unknown): void {
    let reply: unknown;
    try {
      reply = this.sharesValues ? payload : decodeClientReply(this.pattern, payload);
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

/** Whether the table is unknown to both the node and this process, in which case trying another node cannot help. */
const isMistakenTable = (error: unknown, { tables }: WireIdentity): error is TriptychError =>
  error instanceof TriptychError &&
  error.code === 'STORE_TABLE_UNKNOWN' &&
  tables !== undefined &&
  !Object.hasOwn(tables, String(error.details['table']));

/** The key includes the node name, because another node may later reuse the address. */
function keyOf(node: NodeAddress): string {
  let key = keys.get(node);
  if (key === undefined) keys.set(node, (key = `${addressText(node)}/${node.node ?? ''}`));
  return key;
}

const keys = new WeakMap<NodeAddress, string>();
