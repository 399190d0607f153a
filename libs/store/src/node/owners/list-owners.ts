/** Responds with one page of the rows that may hold an item. The page is read in one slice, so it shows one state of the index. */
import { Observable } from 'rxjs';
import { type OwnersReply, type OwnersRequest, TriptychError } from '@app/contracts';
import { knob } from '../../core/knob.js';
import { indexesIn, INDEXES_FEATURE } from '../../core/membership/features.js';
import { rowHolders } from '../../core/membership/membership.js';
import { entriesOf, indexName, OWNER_ENTRIES, ownerEntryKey, placeOfEntry, rowOfPlace } from '../../core/row/owner-entries.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import { waitingFor } from '../membership/activate-features.js';
import type { ClusterMembers } from '../membership/cluster-members.js';
import type { ClusterView } from '../membership/cluster-view.js';
import type { SlotSync } from '../repair/slot-sync.js';
import { type PrefixPage, startsWith } from '../walk/prefix-page.js';
import type { TableWalker } from '../walk/table-walker.js';
import { wildcardPage } from '../walk/wildcard-rows.js';
import type { IndexUpkeep } from './index-upkeep.js';
import type { IndexedLists } from './indexed-lists.js';

export interface ListOwnersPorts {
  readonly options: { readonly engine: Pick<StorageEngine, 'scan'> };
  readonly indexes: IndexedLists;
  readonly indexUpkeep: Pick<IndexUpkeep, 'status'>;
  readonly members: Pick<ClusterMembers, 'lacking'>;
  readonly slotSync: Pick<SlotSync, 'slotsWithoutVote'>;
  readonly rowPorts: { readonly view: ClusterView; readonly walker: TableWalker };
}

const UNDECLARED = 'it is undeclared or was dropped; an application that may write the list declares it every five minutes';

/** Fails with INDEX_NOT_READY, STORE_NOT_SYNCED or STORE_RECORD_CORRUPT. Unsubscribing stops the work. */
export function listOwners(ports: ListOwnersPorts, request: OwnersRequest): Observable<OwnersReply> {
  const { view, walker } = ports.rowPorts;
  const { table, item, after, limit } = request;
  const index = indexName(request);
  const last = after === undefined ? undefined : { table, row: after };
  const span = { prefix: entriesOf(index, item), after: last && ownerEntryKey(index, item, last) };
  const keyCount = knob(limit, 1);

  const read = (ofItem: PrefixPage): OwnersReply => {
    checkReady(ports, request);
    const pages = [ofItem, wildcardPage(ports.options.engine, index, keyCount, last)];
    const damaged = pages.flatMap((page) => page.damaged).filter((key) => startsWith(key, OWNER_ENTRIES));
    for (const key of damaged) ports.indexes.entryDamaged(key);
    if (damaged.length > 0) throw new TriptychError('STORE_RECORD_CORRUPT', 'an entry of the index fails its checksum');
    const [end] = pages.flatMap(({ keys, more }) => (more ? placeOfEntry(keys.at(-1)!) : [])).sort();
    const places = [...new Set(pages.flatMap(({ keys }) => keys.map(placeOfEntry)))].sort();
    const rows = places.filter((place) => end === undefined || place <= end).map(rowOfPlace);
    const unsynced = ports.slotSync.slotsWithoutVote(table);
    const { epoch, members, next } = view.membership!;
    const sets = next === null ? [members] : [members, next];
    return {
      rows,
      more: end !== undefined,
      epoch,
      ...(unsynced !== null && { unsynced }),
      ...((epoch !== request.epoch || next !== null) && {
        rings: sets.map((set) => rowHolders(set).map((one) => view.located(one))),
      }),
    };
  };

  return new Observable((subscriber) => {
    checkReady(ports, request);
    return walker.byPrefix({ kind: 'scan', ...span, keyCount }, read, (reply, error) => {
      if (reply === null) return subscriber.error(error);
      subscriber.next(reply);
      subscriber.complete();
    });
  });
}

function checkReady({ indexes, indexUpkeep, members, rowPorts: { view } }: ListOwnersPorts, request: OwnersRequest): void {
  const { self, membership } = view;
  const index = indexName(request);
  if (membership === null)
    throw new TriptychError('STORE_NOT_SYNCED', `${self} has not heard of its cluster yet`, { node: self });
  const declared = indexesIn(membership.features);
  if (!declared.includes(index)) {
    const lacking = members.lacking(INDEXES_FEATURE);
    const problem = lacking.length > 0 ? waitingFor(lacking) : indexLimitProblem(declared, index);
    throw indexNotReady(request.list, problem ?? UNDECLARED);
  }
  if (indexes.stateOf(index)?.phase === 'ready') return;
  const isPaused = indexUpkeep.status().some((status) => status.index === index && status.phase === 'paused');
  throw indexNotReady(
    request.list,
    isPaused ? `${self} has paused the build for lack of disk space` : `${self} is still building it`,
  );
}

/** Each index adds to every copy of the membership. Concurrent declarations can exceed this by a few. */
const INDEXES_MAX = 200;

export const indexLimitProblem = (declared: readonly string[], index: string): string | null =>
  declared.length < INDEXES_MAX || declared.includes(index)
    ? null
    : `the cluster has reached its limit of ${INDEXES_MAX} indexes`;

export const indexNotReady = (list: string, why: string): TriptychError =>
  new TriptychError('INDEX_NOT_READY', `the index of the list ${list} is not ready: ${why}`, { list });
