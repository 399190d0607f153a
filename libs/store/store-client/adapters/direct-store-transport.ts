/**
 * Calls the store node in this process directly, which avoids the cost of the socket, the framing and TLS. Calls to other nodes
 * use the wire. Two kinds of local calls also use the wire: watches, which need flow control, and calls that the local node does
 * not accept directly, for example while it drains.
 */
import { type CallContext, PATTERNS } from '@app/contracts';
import { encodeClientRequest } from '@app/store';
import { DEFAULT_WIRE_LIMITS, type DirectClient, type WireIdentity, type WireServer, type WireState } from '@app/wire';
import { Observable } from 'rxjs';
import type { NodeAddress } from '../store-transport.js';
import { Decoding, WireStoreTransport, type WireStoreTransportOptions } from './wire-store-transport.js';

/** The server of a store node in this process. */
export type LocalNode = Pick<WireServer, 'identity' | 'directClient'>;

/** The replies to these frequent calls are the node's own read-only objects, such as its cached pages. */
const SHARED: ReadonlySet<string> = new Set([PATTERNS.list, PATTERNS.get, PATTERNS.prepare, PATTERNS.commit]);

export class DirectStoreTransport extends WireStoreTransport {
  readonly #name: string;
  readonly #identity: WireIdentity;
  readonly #direct: DirectClient;

  /** @throws TriptychError WIRE_HANDSHAKE_REFUSED if the node belongs to another cluster or has other tables */
  constructor(options: WireStoreTransportOptions, local: LocalNode) {
    super(options);
    this.#name = local.identity.name;
    this.#identity = options.identity;
    this.#direct = local.directClient(options.identity);
  }

  override call(to: NodeAddress, pattern: string, payload: unknown, context: CallContext): Observable<unknown> {
    if (to.node !== this.#name || pattern === PATTERNS.watch) return super.call(to, pattern, payload, context);
    return new Observable((caller) => {
      const request = encodeClientRequest(pattern, payload);
      const call = this.#direct.begin(
        pattern,
        request,
        context,
        new Decoding(pattern, caller, this.#identity, SHARED.has(pattern)),
      );
      return call ?? super.call(to, pattern, payload, context).subscribe(caller);
    });
  }

  override isDown(node: NodeAddress): boolean {
    return !this.#isDirect(node) && super.isDown(node);
  }

  override stateOf(node: NodeAddress): WireState['kind'] {
    return this.#isDirect(node) ? 'up' : super.stateOf(node);
  }

  /** The node in this process cannot fail unnoticed, so its unused connection needs only keepalives. */
  protected override keepaliveMsTo(to: NodeAddress): number {
    return to.node === this.#name ? DEFAULT_WIRE_LIMITS.keepaliveMs : super.keepaliveMsTo(to);
  }

  #isDirect({ node }: NodeAddress): boolean {
    return node === this.#name && this.#direct.isOpen;
  }
}
