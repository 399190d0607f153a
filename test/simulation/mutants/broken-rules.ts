/**
 * Names, for each rule of the history checker, a planted bug that the simulator must report under that rule. Otherwise a check
 * that never runs, or cannot fail, would go unnoticed.
 */
import type { Rule } from '@app/history';

/**
 * Rules that plain seeds do not check against a history, or rarely reach. abandoned-seeds.ts covers `late-write`,
 * position-seeds.ts covers `position-ignored`, and field-seeds.ts, retry-seeds.ts and owner-seeds.ts cover the rules for updates,
 * retries and indexes.
 */
type NotInHistory =
  | 'late-write'
  | 'position-ignored'
  | 'retry-undid-removal'
  | 'update-torn'
  | 'update-lost'
  | 'older-update-won'
  | 'field-outlived-item'
  | 'erased-came-back'
  | 'owner-missed'
  | 'index-differs'
  | 'false-claim'
  | 'context-grew'
  | 'no-progress'
  | 'leak'
  | 'broken-invariant';

export const BROKEN_RULES: Readonly<Record<Exclude<Rule, NotInHistory>, string>> = {
  'add-lost': 'actor-kept-over-a-crash',
  'removed-came-back': 'remove-by-local-view',
  'read-went-back': 'read-quorum-short-by-one',
  'from-nowhere': 'uncertain-write-said-to-have-failed',
  'shown-twice': 'order-keeps-the-old-place',
  'own-write-unseen': 'session-token-unchecked',
  'session-went-back': 'session-token-unchecked',
  'overwritten-came-back': 'set-keeps-what-is-there',
  'not-a-register': 'set-keeps-what-is-there',
  'not-linearizable': 'read-quorum-short-by-one',
  'order-differs': 'order-keeps-the-old-place',
  'replicas-differ': 'superseded-counts-as-applied',
};
