/**
 * Finds stand-ins for replicas that do not respond to a write. The next healthy node in the row's preference list stores the
 * write as a hint, and delivers it when the replica returns (hinted-handoff.ts).
 *
 * Sloppy quorums are used only in tables that allow them, and only at levels whose guarantees still hold with stand-ins. Reads do
 * not query stand-ins, so a later quorum read or remove can miss an add that a stand-in acknowledged (row model, F17).
 *
 * Source: DeCandia et al., Dynamo (SOSP 2007), 4.6.
 */
import type { CallContext, ConsistencyLevel, NodeId, RowKey } from '@app/contracts';
import type { TableSchema } from '../../core/row/table-schema.js';
import type { AskPeer } from '../ask-peer.js';

const STRICT: ReadonlySet<ConsistencyLevel> = new Set<ConsistencyLevel>(['SESSION', 'ALL', 'LINEARIZABLE', 'EACH_QUORUM']);

export const mayBeSloppy = (schema: TableSchema, level: ConsistencyLevel): boolean =>
  schema.sloppy === true && !STRICT.has(level);

export class SloppyQuorum {
  readonly #spares: NodeId[];
  readonly #sought = new Map<NodeId, 'looking' | 'none'>();

  /** @param spares the nodes that follow the replicas in the preference list, excluding those known to be down */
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

  /**
   * Tries spares in order until one stores the write. Settles with null if none does. Repeated calls for a replica are ignored.
   */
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
