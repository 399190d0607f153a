/** Bugs in walking a node's table, and in skipping its empty rows. */
import type { Mutant } from './mutant.js';

const JOURNALS = 'libs/store/src/node/rows/change-journals.ts';
const WALKER = 'libs/store/src/node/walk/table-walker.ts';
const SPEC = 'libs/store/src/node/walk/table-walker.spec.ts';
const LISTINGS = 'libs/store/src/node/walk/row-listings.ts';
const EMPTY_ROWS = 'libs/store/store-client/empty-rows.ts';
const EMPTY_SPEC = 'libs/store/store-client/empty-rows.spec.ts';
const FOLLOWER_SPEC = 'libs/services/followers/follower.spec.ts';

export const WALK_MUTANTS: readonly Mutant[] = [
  {
    name: 'journal-read-before-its-scan',
    breaks: 'F43: a reply reports every change that its digests show',
    file: JOURNALS,
    find: 'const entries = entriesOf(journal, before.hasGap ? { ...scanned, cursor: before.cursor } : scanned);',
    replace: 'const entries = { ...before, hasGap: false };',
    foundBy: SPEC,
    test: '[F43]',
  },
  {
    name: 'gap-ends-after-its-scan',
    breaks: 'F42: after a gap, the cursor precedes the changes that the scan has missed',
    file: JOURNALS,
    find: 'cursor: before.cursor }',
    replace: 'cursor: entriesOf(journal, scanned).cursor }',
    foundBy: SPEC,
    test: '[F42]',
  },
  {
    name: 'walk-outside-the-scheduler',
    breaks: 'N4: every walk runs in slices',
    file: WALKER,
    find: 'delayMs === undefined ? scheduler.run(kind, step)',
    replace: 'delayMs === undefined ? (step(), () => {})',
    foundBy: SPEC,
    test: 'no message makes a node walk',
  },
  {
    name: 'one-empty-replica-skips',
    breaks: 'N5: a row must be empty on a quorum',
    file: EMPTY_ROWS,
    find: 'copies.filter(isVotedEmpty).length >= quorum',
    replace: 'copies.some(isVotedEmpty)',
    foundBy: EMPTY_SPEC,
    test: 'only one of two',
  },
  {
    name: 'any-reply-votes-empty',
    breaks: 'N5: a reply of 0.4.0, or from another epoch, does not count',
    file: EMPTY_ROWS,
    find: 'votedInEpoch === ring.reply.epoch ? node : []',
    replace: 'node',
    foundBy: EMPTY_SPEC,
    test: 'absent on one of 0.4.0',
  },
  {
    name: 'absence-outvotes-an-item',
    breaks: 'N5: a replica that lacks a row does not outvote one with items',
    file: EMPTY_ROWS,
    find: '    if (others.some(({ node }) => replicas.includes(node))) return false;\n',
    replace: '',
    foundBy: EMPTY_SPEC,
    test: 'seems absent',
  },
  {
    name: 'damaged-row-is-empty',
    breaks: 'N5: a damaged or quarantined row is never empty',
    file: LISTINGS,
    find: ' && !isDamaged',
    replace: '',
    foundBy: EMPTY_SPEC,
    test: 'is damaged on two replicas',
  },
  {
    name: 'empty-without-a-vote',
    breaks: 'N5: only a voting replica counts',
    file: LISTINGS,
    find: ' && hasVoteForAll(this.#ownAmong(slots))',
    replace: '',
    foundBy: EMPTY_SPEC,
    test: 'without a vote',
  },
  {
    name: 'empty-in-a-joint-epoch',
    breaks: 'N5: the old replicas alone are no read quorum (F18)',
    file: LISTINGS,
    find: ' && view.membership?.next === null',
    replace: '',
    foundBy: EMPTY_SPEC,
    test: 'membership change',
  },
  {
    name: 'scan-after-a-gap-skips',
    breaks: 'F49: a scan after a gap skips nothing',
    file: 'libs/store/store-client/journal-feed.ts',
    find: ' && !hasGap;',
    replace: ';',
    foundBy: EMPTY_SPEC,
    test: 'the only ones to skip',
  },
  {
    name: 'known-owner-skipped',
    breaks: 'F49: a pass delivers a known owner whose row is empty',
    file: 'libs/services/followers/known-owners.ts',
    find: 'known.has(owner)',
    replace: 'false',
    foundBy: FOLLOWER_SPEC,
    test: 'unless the handler knows',
  },
];
