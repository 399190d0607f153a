/**
 * Counts the requests received since startup, by peer and kind. The counts show which nodes repair this node, and whether a write
 * has arrived.
 */
import type { PeerRequest } from '../ports/transport.js';

export class PeerMessageCounts {
  readonly #byPeer = new Map<string, Map<PeerRequest['kind'], number>>();

  count(peer: string, kind: PeerRequest['kind']): void {
    let byKind = this.#byPeer.get(peer);
    if (byKind === undefined) this.#byPeer.set(peer, (byKind = new Map()));
    byKind.set(kind, (byKind.get(kind) ?? 0) + 1);
  }

  counts(): Record<string, Record<string, number>> {
    return Object.fromEntries([...this.#byPeer].map(([peer, byKind]) => [peer, Object.fromEntries(byKind)]));
  }
}
