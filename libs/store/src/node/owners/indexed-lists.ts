/**
 * The lists that this node indexes, and the entries that a change of a row adds to its batch (F57). The membership says which lists
 * the cluster indexes. This node's own record says how far it has come with each.
 *
 * Batches become durable in order, so the record never claims more than the table holds: it changes before the writes that it governs.
 */
import { ID_PATTERN, type RowKey } from '@app/contracts';
import { ByteReader } from '../../core/codec/byte-reader.js';
import { latin1Of } from '../../core/codec/byte-views.js';
import { ByteWriter } from '../../core/codec/byte-writer.js';
import type { Token } from '../../core/ring/token.js';
import { InlineItems } from '../../core/row/inline-items.js';
import { decodeOwnerEntry, indexOfRow, OWNER_ENTRIES, ownerEntryKey, wildcardKey } from '../../core/row/owner-entries.js';
import { nodeKey } from '../../core/row/row-keys.js';
import { namesOf } from '../../core/row/row-names.js';
import { type Mutation, type StorageEngine } from '../../ports/storage-engine.js';
import type { ItemGains, RowIndexer } from '../rows/row-drafts.js';
import { unlessCorrupt } from '../rows/row-records.js';
import { startsWith } from '../walk/prefix-page.js';

/** Writes maintain an index that is `building` or `ready`. A `restored` one comes from a backup, and is not in the membership yet. */
const PHASES = ['building', 'ready', 'dropping', 'restored'] as const;

export interface IndexState {
  readonly name: string;
  phase: (typeof PHASES)[number];
  /** The first record that the build has not read. Empty before its first step, and after its last. */
  position: Uint8Array;
}

export const INDEXES_KEY = nodeKey('n\0indexes');
const NO_BYTES = new Uint8Array(0);

export class IndexedLists implements RowIndexer {
  hasIndexes = false;
  /** Called once a change of the states is durable. */
  onSaved: () => void = () => {};
  /** Called for each wildcard that is written. */
  onWildcard: (token: Token) => void = () => {};
  readonly #states = new Map<string, IndexState>();
  /** Null while the node does not know its cluster. */
  #declared: readonly string[] | null = null;
  #savesInFlight = 0;

  constructor(private readonly engine: Pick<StorageEngine, 'get' | 'write'>) {
    // Without the record, each index is built again.
    for (const state of unlessCorrupt(() => decodeStates(engine.get(INDEXES_KEY)), [])) this.#states.set(state.name, state);
    this.hasIndexes = this.#states.size > 0;
  }

  get states(): IndexState[] {
    return [...this.#states.values()];
  }

  /** While this is true, a write from before the latest change of the states may still be invisible. */
  get isSaving(): boolean {
    return this.#savesInFlight > 0;
  }

  stateOf(name: string): IndexState | undefined {
    return this.#states.get(name);
  }

  /** Adopts the indexes that the membership names. Each begins with a drop, so that it inherits no entries. */
  declared(names: readonly string[]): void {
    this.#declared = names;
    const ended = this.states.filter((state) => isMaintained(state) && !names.includes(state.name)).map(({ name }) => name);
    this.#drop([...ended, ...names.filter((name) => (this.#states.get(name)?.phase ?? 'restored') === 'restored')]);
  }

  /** Asks for an index that a backup had. Returns whether the membership names it. */
  restore(name: string): boolean {
    if (this.#declared?.includes(name) === true) return true;
    if (this.#states.has(name)) return false;
    this.#states.set(name, restoredState(name));
    this.save();
    return false;
  }

  /** Call this once an index has no entries left. */
  dropped(name: string): void {
    if (this.#declared?.includes(name) === true) this.#states.set(name, { name, phase: 'building', position: NO_BYTES });
    else this.#states.delete(name);
    this.save();
  }

  /** Call this once the last entries of a build are durable. The state may have been replaced in the meantime. */
  built(state: IndexState): void {
    state.phase = 'ready';
    state.position = NO_BYTES;
    this.save();
  }

  record(): Mutation {
    return { key: INDEXES_KEY, value: this.#states.size === 0 ? null : encodeStates(this.states) };
  }

  save(): void {
    this.hasIndexes = this.#states.size > 0;
    this.#savesInFlight++;
    this.engine.write([this.record()], () => {
      this.#savesInFlight--;
      this.onSaved();
    });
  }

  addEntries(batch: Mutation[], key: RowKey, gains: ItemGains, isInDoubt: boolean): void {
    const index = indexOfRow(key);
    if (index === null || !isMaintained(this.#states.get(index))) return;
    const { token } = namesOf(key);
    const add = (item: string, gain: number): void => {
      // Only a faulty peer can send an item with another name. Its key could be too long, or look like that of another item.
      if (ID_PATTERN.test(item)) batch.push({ key: ownerEntryKey(index, item, key, token), value: gain > 0 ? NO_BYTES : null });
    };
    if (gains instanceof InlineItems) gains.visitShown((record, start, end) => add(latin1Of(record, start, end), 1));
    else for (const [item, gain] of gains) add(item, gain);
    if (!isInDoubt) return;
    batch.push({ key: wildcardKey(index, token), value: NO_BYTES });
    this.onWildcard(token);
  }

  /** Gives a row a wildcard, because its entries may be wrong (F60). */
  doubt(key: RowKey, batch: Mutation[] = []): void {
    this.addEntries(batch, key, NO_GAINS, true);
    if (batch.length > 0) this.engine.write(batch, () => {});
  }

  /** Deletes an entry that fails its checksum, and replaces what it may have said. Ignores the key of any other record. */
  entryDamaged(entryKey: Uint8Array): void {
    if (!startsWith(entryKey, OWNER_ENTRIES)) return;
    const deletion = [{ key: entryKey, value: null }];
    const entry = decodeOwnerEntry(entryKey);
    if (entry !== null) return this.doubt(entry.key, deletion);
    this.rebuildAll();
    this.engine.write(deletion, () => {});
  }

  /** Call this before deleting a record that may have been any entry. */
  rebuildAll(): void {
    this.#drop(this.states.flatMap(({ name, phase }) => (phase === 'restored' ? [] : name)));
  }

  #drop(names: readonly string[]): void {
    for (const name of names) this.#states.set(name, { name, phase: 'dropping', position: NO_BYTES });
    if (names.length > 0) this.save();
  }
}

const NO_GAINS: ItemGains = new Map();

const isMaintained = (state?: IndexState): boolean => state?.phase === 'building' || state?.phase === 'ready';

const restoredState = (name: string): IndexState => ({ name, phase: 'restored', position: NO_BYTES });

/** Returns the indexes that a backed-up node had, from its record at INDEXES_KEY. A damaged record names none. */
export const indexesOfRecord = (record: Uint8Array | undefined): string[] =>
  unlessCorrupt(() => decodeStates(record), []).flatMap(({ name, phase }) => (phase === 'dropping' ? [] : name));

/** Returns the record at INDEXES_KEY with which a restored node declares these indexes. */
export const recordOfRestored = (names: readonly string[]): Uint8Array => encodeStates(names.map(restoredState));

function encodeStates(states: readonly IndexState[]): Uint8Array {
  const writer = new ByteWriter();
  writer.list(states, ({ name, phase, position }) => {
    writer.string(name);
    writer.u8(PHASES.indexOf(phase));
    writer.bytes(startOfRow(position));
  });
  return writer.finish();
}

/** The key of a record may name an item, which a paused build must not keep after its removal. */
function startOfRow(position: Uint8Array): Uint8Array {
  const rowEnd = position.indexOf(0, position.indexOf(0) + 1);
  return rowEnd < 0 ? position : position.subarray(0, rowEnd + 1);
}

function decodeStates(bytes: Uint8Array | undefined): IndexState[] {
  if (bytes === undefined) return [];
  return ByteReader.decode(bytes, (reader) =>
    reader.list(() => ({ name: reader.string(), phase: reader.oneOf(PHASES), position: Uint8Array.from(reader.bytes()) })),
  );
}
