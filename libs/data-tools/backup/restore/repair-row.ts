/**
 * `restore --table`: finds the adds and removals that are in a backup but that the running cluster has lost, and replays them
 * (core/backup/lost-writes.ts in libs/store). A lost add is resent as the original write, so a replica that knows of a later
 * removal ignores it.
 */
import type { Item, Operation, RowKey } from '@app/contracts';
import type { RestoredRows } from '@app/store/adapters';
import type { connectListStore } from '@app/store-client';
import { lastValueFrom } from 'rxjs';
import { callContext, isErasedMember, readList, skippedMember, type ChangeOptions } from './list-changes.js';

export type RepairedStore = Pick<ReturnType<typeof connectListStore>['store'], 'list' | 'get' | 'write' | 'prepare'>;

const REMOVE: Operation = { kind: 'remove' };

/**
 * If called again after a failure, continues with the remaining differences.
 * @throws any error from the store
 */
export async function repairRow(store: RepairedStore, backup: RestoredRows, key: RowKey, options: ChangeOptions): Promise<void> {
  const { isDryRun, onChange, warn } = options;
  const { items: present, seen } = await readList(store, key);
  const lost = backup.lostWrites(key, seen);
  if (lost.isEmpty) return;
  const backedUp = new Map(backup.items(key).map((item) => [item.item, item]));
  const commit = async (item: string, operation: Operation, delta: Uint8Array): Promise<void> => {
    const write = { ...key, item, operation };
    if (!isDryRun)
      await lastValueFrom(store.write({ ...write, level: 'QUORUM', pending: { ...write, delta, result: null } }, callContext()));
  };
  const sentAgain: string[] = [];
  for (const item of new Set([...present.keys(), ...backedUp.keys()])) {
    const [now, then] = [present.get(item), backedUp.get(item)];
    if (now !== undefined && then !== undefined && isSame(now, then)) continue;
    // PREPARE changes nothing. It returns the versions of the item that a quorum has, and the removal can affect only those
    // versions.
    const prepare = () => lastValueFrom(store.prepare({ ...key, item, operation: REMOVE, level: 'QUORUM' }, callContext()));
    const removal = now === undefined ? null : (await prepare()).delta;
    const { writes, isOutdated, isDoubtful } = removal === null ? lost.ofAbsent(item) : lost.ofPresent(item, removal);
    if (isDoubtful) {
      const doubt = writes.length > 0 ? `${item} may have been removed` : `skipped ${item}, which was probably removed`;
      warn(`${key.table} of ${key.row}: ${doubt} since the backup`);
    }
    if (then !== undefined && writes.length > 0 && isErasedMember(key, then, options)) {
      warn(skippedMember(key, item));
      onChange({ key, item, kind: 'skip' });
    } else if (then !== undefined && writes.length > 0) {
      for (const delta of writes) await commit(item, { kind: 'add', value: then.value }, delta);
      sentAgain.push(item);
    }
    if (removal === null || !isOutdated) continue;
    await commit(item, REMOVE, removal);
    if (sentAgain.at(-1) !== item) onChange({ key, item, kind: 'remove' });
  }
  const after = isDryRun || sentAgain.length === 0 ? backedUp : (await readList(store, key)).items;
  for (const item of sentAgain) if (after.has(item)) onChange({ key, item, kind: 'put back' });
}

const isSame = (a: Item, b: Item): boolean =>
  a.position === b.position && a.writtenAtMs === b.writtenAtMs && Buffer.compare(a.value, b.value) === 0;
