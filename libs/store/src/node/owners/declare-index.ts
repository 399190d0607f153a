/** Adds an index to the membership, or removes it. Each node follows when it adopts the epoch (indexed-lists.ts). */
import { Observable } from 'rxjs';
import type { IndexReply, IndexRequest } from '@app/contracts';
import { indexesIn, INDEXES_FEATURE, indexFeature } from '../../core/membership/features.js';
import { type ChangeVerdict, type Membership, rejected, withEntry } from '../../core/membership/membership.js';
import { indexName } from '../../core/row/owner-entries.js';
import { activateFeatures } from '../membership/activate-features.js';
import type { ClusterMembers } from '../membership/cluster-members.js';
import type { ChangeAnswer } from '../membership/member-changes.js';
import { indexLimitProblem, indexNotReady } from './list-owners.js';

const AGREEMENT_TIMEOUT_MS = 5_000;

/** Settles once a majority has stored the epoch, or the attempt has failed. */
export function addIndexes(
  members: ClusterMembers,
  indexes: readonly string[],
  by: string,
  atMs: number,
  settle: (answer: ChangeAnswer) => void,
): void {
  activateFeatures(
    members,
    [INDEXES_FEATURE, ...indexes.map(indexFeature)],
    { by, atMs, timeoutMs: AGREEMENT_TIMEOUT_MS },
    settle,
  );
}

/** Emits once a majority has stored the epoch. Unsubscribing does not withdraw the proposal. */
export function declareIndex(members: ClusterMembers, request: IndexRequest, by: string, atMs: number): Observable<IndexReply> {
  return new Observable((subscriber) => {
    const index = indexName(request);
    const problem = indexLimitProblem(indexesIn(members.membership?.features), index);
    if (problem !== null) throw indexNotReady(request.list, problem);
    addIndexes(members, [index], by, atMs, (answer) => {
      if (!answer.ok) return subscriber.error(indexNotReady(request.list, answer.reason));
      subscriber.next({ epoch: answer.membership.epoch });
      subscriber.complete();
    });
  });
}

/** Returns the epoch that ends the index of a list, for `ClusterMembers.amend`. The data format stays active. */
export function withoutIndex(now: Membership, list: string, by: string, atMs: number): ChangeVerdict {
  const ended = indexesIn(now.features).filter((index) => index.endsWith(`/${list}`));
  if (ended.length === 0) return rejected('feature-unavailable', `the list ${list} has no index`);
  if (now.next !== null) return rejected('change-in-progress', 'a membership change is in progress');
  const features = now.features!.filter((feature) => !ended.map(indexFeature).includes(feature));
  return { ok: true, membership: { ...withEntry(now, `the index of ${list} is dropped`, by, atMs), features } };
}
