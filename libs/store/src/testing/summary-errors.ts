/** Checks a node's Merkle tree and item counts against values computed directly from its decoded records. */
import type { RowKey } from '@app/contracts';
import { leafOf, MerkleTree, rowHash, slotOfLeaf } from '../core/merkle/merkle-tree.js';
import { replicaSets } from '../core/ring/replica-sets.js';
import { tokenOf } from '../core/ring/token.js';
import { isCell } from '../core/row/delta.js';
import { RowHasher } from '../core/row/row-header.js';
import { ROWS_START, rowOfRecordKey } from '../core/row/row-keys.js';
import { ringOf } from '../node/membership/cluster-view.js';
import { rowId, RowRecords } from '../node/rows/row-records.js';
import type { TestMachines } from './test-machines.js';

/**
 * Returns the errors in the node's tree and its counts of favorites. Reads without side effects. Returns null if a record
 * fails its checksum, because the correct values are then unknown.
 * @param items checked in addition to the items that the node holds
 */
export function summaryErrors(cluster: TestMachines, name: string, items: readonly string[] = []): string[] | null {
  const [node, engine] = [cluster.node(name), cluster.engine(name)];
  const keys = new Map<string, RowKey>();
  let isIntact = true;
  engine.scan({ start: ROWS_START, end: Uint8Array.of(0xff) }, (recordKey, value) => {
    const key = rowOfRecordKey(recordKey);
    if (key !== null) keys.set(rowId(key), key);
    isIntact &&= value !== null;
  });
  if (!isIntact) return null;

  const errors: string[] = [];
  const records = new RowRecords(
    engine,
    () => 'latest',
    () => undefined,
  );
  const hasher = new RowHasher(cluster.digestKey);
  const leaves = new MerkleTree();
  const slotsOf = new Map<string, number[]>(items.map((item) => [item, []]));
  for (const key of keys.values()) {
    const leaf = leafOf(tokenOf(key.table, key.row));
    const header = records.header(key);
    if (header.isDamaged) errors.push(`row ${key.row} is damaged`);
    else leaves.toggle(leaf, rowHash(cluster.digestKey, key.table, key.row, hasher.digest(header)));
    for (const [item, versions] of key.table === 'favorites' ? records.items(key) : [])
      if (versions.some(isCell)) slotsOf.set(item, [...(slotsOf.get(item) ?? []), slotOfLeaf(leaf)]);
  }
  for (const leaf of leaves.differingLeaves(node.summary.tree.leaves())) errors.push(`leaf ${leaf} is wrong`);
  if (!node.summary.stats().areCountsReady || !node.hasTable('favorites')) return errors;

  const { members, replicationFactor } = node.ring();
  const { sets, setOfSlot } = replicaSets(ringOf(members, replicationFactor));
  for (const [item, slots] of slotsOf) {
    for (const { nodes, count } of node.summary.count({ table: 'favorites', item }, () => true).sets) {
      const expected = slots.filter((slot) => sets[setOfSlot[slot]!]!.nodes.join() === nodes.join()).length;
      if (count !== expected) errors.push(`${item} is counted ${count} times in the rows of ${nodes.join()}, not ${expected}`);
    }
  }
  return errors;
}
