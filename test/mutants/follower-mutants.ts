/** Bugs in followers. The rules are those of docs/internals/followers.md. */
import type { Mutant } from './mutant.js';

const SPEC = 'libs/services/followers/follower.spec.ts';
const SEEDS = 'test/mutants/follower-seeds.ts';

export const FOLLOWER_MUTANTS: readonly Mutant[] = [
  {
    name: 'follower-ignores-gap',
    breaks: 'F42: a gap starts a scan',
    file: 'libs/store/store-client/journal-feed.ts',
    find: 'page.hasGap ? 0 : position[node]!.scannedTo',
    replace: 'position[node]?.scannedTo ?? 0',
    foundBy: SEEDS,
  },
  {
    name: 'follower-misses-removals',
    breaks: 'F42: every change enters the journal',
    file: 'libs/store/src/node/node-parts.ts',
    find: '!isEmpty(after)',
    replace: 'after.itemCount > 0',
    foundBy: SEEDS,
  },
  {
    name: 'follower-ignores-overflow',
    breaks: 'F42: a dropped entry is a gap',
    file: 'libs/store/src/node/rows/change-journals.ts',
    find: ' || cursor.offset < start',
    replace: '',
    foundBy: 'libs/store/src/node/rows/change-journals.spec.ts',
  },
  {
    name: 'follower-trusts-one-replica',
    breaks: 'F43: only a quorum makes a scan skip a row',
    file: 'libs/store/store-client/journal-feed.ts',
    find: ".length >= ring.replicasNeeded('QUORUM')",
    replace: '.length >= 1',
    foundBy: SPEC,
    test: '[F43]',
  },
  {
    name: 'follower-saves-undelivered',
    breaks: 'F44: a saved position precedes the undelivered owners',
    file: 'libs/services/followers/follower.ts',
    find: 'delivered: { position }',
    replace: 'read: { position }',
    foundBy: SEEDS,
  },
  {
    name: 'follower-drops-change-during-call',
    breaks: 'F44: a change during a call causes another',
    file: 'libs/services/followers/deliveries.ts',
    find: 'entry.batches.length === 0 && entry.unverified === null',
    replace: 'entry.failures === 0 && entry.unverified === null',
    foundBy: SEEDS,
  },
  {
    name: 'follower-ignores-claims',
    breaks: 'F45: a part has one holder',
    file: 'libs/services/followers/lease.ts',
    find: '|| isFree(part)',
    replace: '|| true',
    foundBy: SPEC,
    test: '[F45]',
  },
  {
    name: 'follower-keeps-late-delivery',
    breaks: 'F46: a call that ends without the lease is verified',
    file: 'libs/services/followers/deliveries.ts',
    find: 'isExclusive() ? null : called',
    replace: 'null',
    foundBy: SEEDS,
  },
  {
    name: 'follower-resumes-in-restored-cluster',
    breaks: 'F47: progress belongs to one store',
    file: 'libs/services/followers/follower.ts',
    find: '/${storeId}',
    replace: '',
    foundBy: SPEC,
    test: '[F47]',
  },
];
