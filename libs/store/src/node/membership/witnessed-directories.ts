/**
 * Stores the directories and log positions that peers report to this node (witness.ts). A record is durable before the peer gets
 * a response. Each peer's messages are handled in order, so an older report never overwrites a newer one.
 */
import type { NodeId } from '@app/contracts';
import { nodeKey } from '../../core/row/row-keys.js';
import { decodeDirectory, encodeDirectory, type DirectoryClaim } from '../../core/sync/directory-claim.js';
import type { Mutation, StorageEngine } from '../../ports/storage-engine.js';
import { diskFull, rethrowViolation } from '../store-error.js';

export class WitnessedDirectories {
  readonly #claims = new Map<NodeId, DirectoryClaim | null>();
  readonly #writing = new Map<NodeId, (() => void)[]>();
  batches = 0;

  constructor(private readonly engine: StorageEngine) {}

  inOrder(peer: NodeId, handle: (last: DirectoryClaim | null) => void): void {
    const queue = this.#writing.get(peer);
    // A restarting peer must not wait until this disk has room.
    if (queue !== undefined && this.engine.isFull !== true) return void queue.push(() => this.inOrder(peer, handle));
    let last = this.#claims.get(peer);
    if (last === undefined) this.#claims.set(peer, (last = readRecord(this.engine, keyOf(peer), decodeDirectory)));
    handle(last);
  }

  record(peer: NodeId, claim: DirectoryClaim, settled: (error?: Error) => void): void {
    if (this.engine.isFull === true) return settled(diskFull());
    const queue: (() => void)[] = [];
    this.#writing.set(peer, queue);
    this.engine.write([mutationOf(peer, claim)], (error) => {
      this.#writing.delete(peer);
      if (error === undefined) {
        this.batches++;
        this.#claims.set(peer, claim);
      }
      settled(error);
      for (const handleNext of queue) handleNext();
    });
  }

  /**
   * Returns mutations that rewrite the records from memory. A damaged record with no in-memory copy is deleted. It would
   * otherwise make every checkpoint fail, and its peer may never send a report that replaces it.
   */
  records(): Mutation[] {
    const damaged: NodeId[] = [];
    this.engine.scan(ALL, (key, value) => {
      if (value === null) damaged.push(peerOf(key));
    });
    const lost = damaged.filter((peer) => !this.#writing.has(peer)).map((peer) => ({ key: keyOf(peer), value: null }));
    return [
      ...lost,
      ...[...this.#claims].flatMap(([peer, claim]) =>
        claim === null || this.#writing.has(peer) ? [] : [mutationOf(peer, claim)],
      ),
    ];
  }
}

/** Reads one of this node's own records. Returns null if the record is missing or damaged. */
export function readRecord<T>(engine: StorageEngine, key: Uint8Array, decode: (bytes: Uint8Array) => T): T | null {
  try {
    const bytes = engine.get(key);
    return bytes === undefined ? null : decode(bytes);
  } catch (error) {
    rethrowViolation(error);
    return null;
  }
}

const PREFIX = 'n\0witnessed\0';
const ALL = { start: nodeKey(PREFIX), end: nodeKey('n\0witnessed\x01') };
const keyOf = (peer: NodeId): Uint8Array => nodeKey(`${PREFIX}${peer}`);
const peerOf = (key: Uint8Array): NodeId => Buffer.from(key).toString('latin1', 1 + PREFIX.length) as NodeId;

const mutationOf = (peer: NodeId, { generation, id, lsn }: DirectoryClaim): Mutation => ({
  key: keyOf(peer),
  value: encodeDirectory({ generation, id, lsn, state: 'confirmed' }),
});
