/**
 * Finds stand-ins for replicas that do not answer a write. The next healthy node in the row's preference list stores the write as a hint
 * and hands it over when the replica is back (hinted-handoff.ts).
 *
 * Only tables that allow it use sloppy quorums, and only at levels whose promise they do not break. Reads do not ask stand-ins, so the next
 * quorum can miss an add that one of them acknowledged, and the next remove may not find it (row model, F17). Source: DeCandia et al.,
 * Dynamo (SOSP 2007), 4.6.
 */
import type { CallContext, ConsistencyLevel, NodeId, RowKey } from '@app/contracts';
import type { TableSchema } from '../../core/row/table-schema.js';
import type { AskPeer } from '../ask-peer.js';

const STRICT: ReadonlySet<ConsistencyLevel> = new Set<ConsistencyLevel>(['SESSION', 'ALL', 'LINEARIZABLE']);

export const mayBeSloppy = (schema: TableSchema, level: ConsistencyLevel): boolean =>
  schema.sloppy === true && !STRICT.has(level);

export class SloppyQuorum {
  readonly #spares: NodeId[];
  readonly #sought = new Map<NodeId, 'looking' | 'none'>();

  /** @param spares nodes after the replicas in the preference list, without those known to be down */
  constructor(
    private readonly ask: AskPeer,
    private readonly key: RowKey,
    private readonly delta: Uint8Array,
    private readonly context: CallContext,
    spares: readonly NodeId[],
  ) {
    this.#spares = [...spares];
  }

  hasNoneFor(owner: NodeId): boolean {
    return this.#sought.get(owner) === 'none';
  }

  /** Asks one spare after another until one has stored the write; null when none is left. Only the first call for a replica counts. */
  standInFor(owner: NodeId, settle: (spare: NodeId | null) => void): void {
    if (this.#sought.has(owner)) return;
    this.#sought.set(owner, 'looking');
    this.#askNext(owner, settle);
  }

  #askNext(owner: NodeId, settle: (spare: NodeId | null) => void): void {
    const spare = this.#spares.shift();
    if (spare === undefined) {
      this.#sought.set(owner, 'none');
      return settle(null);
    }
    this.ask(spare, this.key, { kind: 'keep', owner, delta: this.delta }, this.context, (reply) => {
      if (reply?.kind === 'kept') settle(spare);
      else this.#askNext(owner, settle);
    });
  }
}
