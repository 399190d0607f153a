import { expect, it } from 'vitest';
import { nodeId, PLATFORM_SYSTEM_ROWS, type RowKey, type TriptychError } from '@app/contracts';
import type { LiveDelta } from '../../core/row/delta.js';
import { systemRowsIn } from '../../core/row/system-rows.js';
import { failureOf } from '../store-error.js';
import { type Quota, WriteAdmission } from './write-admission.js';

/** An add to a list that nobody is using, by an application within its quota, where all disks have room. */
const USUAL = {
  key: { table: 'favorites', row: 'ann' } as RowKey,
  level: 'QUORUM' as 'ONE' | 'QUORUM' | 'ALL',
  addsData: true,
  quota: { maxBytes: 1_000, heldBytes: 499, ringShare: 0.5 } as Quota,
  disk: 'ok' as 'ok' | 'reserve' | 'spent' | 'full',
  peersWithRoom: 2,
  /** Of those peers. */
  peersWithoutVote: 0,
  isInUse: false,
  isDamaged: false,
  hasVote: true,
};
type Situation = Partial<typeof USUAL>;

const OVER_QUOTA: Situation = { quota: { ...USUAL.quota, heldBytes: 500 } };
const ALL_SPENT: Situation = { disk: 'spent', peersWithRoom: 0 };
const NO_ROOM_AT_ALL: Situation = { ...OVER_QUOTA, ...ALL_SPENT };
const SETTINGS: RowKey = { table: 'catalog', row: 'settings' };
const WARM_UP: RowKey = { table: 'favorites', row: 'warm-up:1' };
const PERIODIC: RowKey = { table: 'bookmarks', row: 'ann' };

function outcomeOf(error: Error | null | undefined): string {
  if (!error) return 'ok';
  const { code, reasonCode, details } = error as TriptychError;
  return 'behind' in details ? 'behind' : (reasonCode ?? code);
}

/** Returns the outcomes of the quota, the coordinator and the replica. */
function outcomesIn(situation: Situation): string[] {
  const { key, level, addsData, quota, disk, peersWithRoom, peersWithoutVote, isInUse, isDamaged, hasVote } = {
    ...USUAL,
    ...situation,
  };
  const withRoom = peersWithRoom + Number(disk === 'ok');
  const admission = new WriteAdmission({
    view: { self: nodeId('a1'), replicationFactor: 3 },
    engine: { state: 'open', isFull: disk === 'full' },
    room: {
      isShort: withRoom < 3,
      isSpent: disk === 'spent' || disk === 'full',
      isInUse: () => isInUse,
      atReserve: () => ['a1', 'b1', 'c1'].slice(withRoom).map(nodeId),
      countWithRoom: () => withRoom,
      countVotersWithRoom: () => peersWithRoom - peersWithoutVote,
    },
    tables: new Map([['bookmarks', { durability: 'periodic' }]]),
    systemRowOf: systemRowsIn(PLATFORM_SYSTEM_ROWS),
    hasVote: () => hasVote,
  });
  const [kept, other] = [{}, {}] as [LiveDelta, LiveDelta];
  const change = {
    held: new Map([['x', addsData ? [kept] : [kept, other]]]),
    items: new Map([['x', addsData ? [kept, other] : [kept]]]),
  };
  return [
    admission.quotaRejection(key, quota, () => addsData),
    failureOf(() => {
      admission.checkWritable();
      admission.checkRoom(key, level, addsData);
    }),
    admission.rejectionOf(key, change, isDamaged),
  ].map(outcomeOf);
}

it.each<[string, Situation, quota: string, coordinator: string, replica: string]>([
  ['nothing is short', {}, 'ok', 'ok', 'ok'],
  ['the quota is reached, which no replica enforces', OVER_QUOTA, 'LIST_FULL', 'ok', 'ok'],
  ['one peer is at its reserve', { peersWithRoom: 1 }, 'ok', 'ok', 'ok'],
  ['one peer is at its reserve, and the level is ALL', { peersWithRoom: 1, level: 'ALL' }, 'ok', 'disk-reserve', 'ok'],
  ['two peers are at their reserve, and the level is ONE', { peersWithRoom: 0, level: 'ONE' }, 'ok', 'disk-reserve', 'ok'],
  ['this disk is at its reserve', { disk: 'reserve' }, 'ok', 'ok', 'ok'],
  ['this disk is spent', { disk: 'spent' }, 'ok', 'behind', 'behind'],
  ['the quota and all disks are spent', NO_ROOM_AT_ALL, 'LIST_FULL', 'disk-reserve', 'behind'],
  ['this disk has no space even for a removal', { disk: 'full', addsData: false }, 'ok', 'STORE_READ_ONLY', 'STORE_FAILED'],
  ['this disk has no space even for a setting', { disk: 'full', key: SETTINGS }, 'ok', 'STORE_READ_ONLY', 'STORE_FAILED'],
])('[W15] %s', (_, situation, ...outcomes) => {
  expect(outcomesIn(situation)).toEqual(outcomes);
});

it.each<[string, Situation, quota: string, coordinator: string, replica: string]>([
  ['a removal', { ...NO_ROOM_AT_ALL, addsData: false }, 'ok', 'ok', 'ok'],
  ['a system row that is admitted at the reserve', { ...NO_ROOM_AT_ALL, key: SETTINGS }, 'ok', 'ok', 'ok'],
  ['but no other system row', { ...NO_ROOM_AT_ALL, key: WARM_UP }, 'LIST_FULL', 'disk-reserve', 'behind'],
  ['a quota, on a node that holds no rows yet', { quota: { ...USUAL.quota, ringShare: 0 } }, 'ok', 'ok', 'ok'],
  ['the rebuild of a damaged row', { disk: 'spent', isDamaged: true }, 'ok', 'behind', 'ok'],
  ['a row in use, if too few peers have room', { ...ALL_SPENT, isInUse: true }, 'ok', 'disk-reserve', 'ok'],
  ['a row in use, if too few peers have a vote', { disk: 'spent', peersWithoutVote: 1, isInUse: true }, 'ok', 'behind', 'ok'],
  ['but not if the peers form a quorum', { disk: 'spent', isInUse: true }, 'ok', 'behind', 'behind'],
  ['the sync of a periodic table', { ...ALL_SPENT, key: PERIODIC, hasVote: false }, 'ok', 'disk-reserve', 'ok'],
  ['but not once it has a vote', { ...ALL_SPENT, key: PERIODIC }, 'ok', 'disk-reserve', 'behind'],
  ['and not the sync of another table', { ...ALL_SPENT, hasVote: false }, 'ok', 'disk-reserve', 'behind'],
])('[W15] exempt: %s', (_, situation, ...outcomes) => {
  expect(outcomesIn(situation)).toEqual(outcomes);
});
