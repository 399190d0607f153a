/** Gives the rows of a test cluster the history of a cluster that has run for years, without simulating those years. */
import { hash } from 'node:crypto';
import { assert, type RowKey } from '@app/contracts';
import { CausalContext } from '../core/causality/causal-context.js';
import type { ActorId } from '../core/causality/dot.js';
import { tokenOf } from '../core/ring/token.js';
import { NOTHING_KNOWN } from '../core/row/causal-map.js';
import type { Delta } from '../core/row/delta.js';
import type { TestCluster } from './test-cluster.js';

/** Three years of weekly restarts of three hosts. */
export const AGED_STARTS = 450;

const histories = new Map<number, readonly Delta[]>();

/** Returns one write for each start of a node, as its own actor. Each removes an absent item, so only the row's context changes. */
export function writesOfStarts(starts: number): readonly Delta[] {
  if (!histories.has(starts)) {
    const dots = Array.from({ length: starts }, (_, at) => ({ actor: hash('md5', `${at}`).slice(0, 16) as ActorId, counter: 1 }));
    histories.set(
      starts,
      dots.map((dot) => ({ item: 'long-gone', dot, hlc: 1, supersedes: [], version: null })),
    );
  }
  return histories.get(starts)!;
}

/**
 * Adds `starts` actors to each row, on all its replicas, which must be up. The rows keep their items, and an absent row becomes an
 * empty one. With a few starts, that is the row of an owner who has left. Advances time until the rows are durable.
 */
export function ageRows(cluster: TestCluster, keys: Iterable<RowKey>, starts = AGED_STARTS): void {
  const { ring } = cluster;
  const context = CausalContext.of(writesOfStarts(starts).map(({ dot }) => dot));
  const snapshot = { ...NOTHING_KNOWN, context, base: NOTHING_KNOWN, live: CausalContext.EMPTY, versions: [] };
  let writing = 0;
  const settle = (error?: Error): void => {
    if (error !== undefined) throw error;
    writing--;
  };
  const finish = (): void =>
    assert(
      cluster.clock.runUntil(() => writing === 0, 10_000),
      'the aged rows become durable',
    );
  for (const key of keys) {
    for (const { node } of ring.replicas(tokenOf(key.table, key.row))) {
      writing++;
      cluster.node(node).rows.merge(key, snapshot, settle);
    }
    if (writing > 1_000) finish();
  }
  finish();
}
