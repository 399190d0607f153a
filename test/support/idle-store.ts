import type { StoreNodeState } from '@app/admin-api';

/** The field `store` in the state of a healthy store node that has no rows. */
export const IDLE_STORE: StoreNodeState['store'] = {
  asked: { apply: 0 },
  damagedRows: 0,
  firstDamagedRow: null,
  hints: { waitingCount: 0, stored: 0, replayed: 0, dropped: 0, targets: {} },
  antiEntropy: { isReady: true, rowsRepaired: 0, agreedAgoMs: {} },
  summary: { isTreeReady: true, areCountsReady: true },
  slotSync: { waitingSlots: 0, syncedSlots: 0, rowsCompared: 0, rowsPulled: 0 },
  witness: { standing: 'unknown' },
  membership: {
    epoch: 1,
    phase: 'stable',
    survive: 'zone',
    members: [],
    next: null,
    features: { active: ['data format 9'], waiting: [] },
  },
  watches: { watches: 0 },
  followers: [],
};
