/**
 * Presents tokens to a simulated cluster that has lost a zone. aged-tokens.long-spec.ts builds this program against the previous
 * release, so it may use only what both releases have.
 */
import { readFileSync } from 'node:fs';
import { openRetryToken, type RowEvent, SessionToken } from '@app/list-store';
import { openEventId } from '@app/nest/events/event-id';
import { causalSessionMemory } from '@app/store-client';
import { clientOf, ClusterTransport } from '@app/store-client/testing';
import { favorites, testCluster } from '@app/store/testing';

export interface Presented {
  readonly key: string;
  /** Each user's deltas, in base64, and the tokens of the user's device. */
  readonly lists: readonly {
    readonly user: string;
    readonly deltas: readonly string[];
    readonly session: string;
    readonly retry: string;
    readonly eventId: string;
  }[];
}

const { key, lists } = JSON.parse(readFileSync(0, 'utf8')) as Presented;
const secrets = [{ id: 'k', key: Buffer.from(key) }];
const cluster = testCluster();
const transport = new ClusterTransport(cluster);
const { store } = clientOf(cluster, 'zone-b', transport);
for (const { user, deltas } of lists)
  for (const delta of deltas) {
    const committed = cluster.commit(user, Buffer.from(delta, 'base64'), { level: 'ALL' });
    cluster.clock.runUntil(() => committed.state !== 'waiting', 1_000);
  }
transport.crash('a1');

const outcomes = lists.map(({ user, session, retry, eventId }) => {
  const row = favorites(user);
  const events: RowEvent[] = [];
  const seen = openEventId(eventId, row, user, secrets)!;
  const watch = store.watch({ ...row, seen }, cluster.context(Infinity)).subscribe((event) => events.push(event));
  cluster.advance(3_000);
  watch.unsubscribe();

  let token = SessionToken.open(session, user, secrets, causalSessionMemory);
  const list = (): { items: string[]; tokenAhead: boolean } => {
    const reply = cluster.run(store.list({ ...row, limit: 9, level: 'ONE', seen: token.seenOf(row) }, cluster.context()));
    token = token.after(row, reply.seen);
    return { items: reply.items.map(({ item }) => item).sort(), tokenAhead: reply.achieved.tokenAhead };
  };
  const presented = token.seenOf(row);
  const first = list();
  const pending = openRetryToken(retry, user, secrets);
  cluster.run(
    store.write({ ...row, item: pending.item, operation: pending.operation, pending, seen: presented }, cluster.context()),
  );
  const afterRetry = list().items;
  const { removed } = cluster.run(store.clear({ ...row, seen: presented }, cluster.context()));
  const stream = events.map((event) => (event.kind === 'full' ? event.items.map(({ item }) => item).sort() : event.changes));
  return { hasBasis: pending.basis !== undefined, isIdOpen: seen !== undefined, stream, first, afterRetry, removed };
});
process.stdout.write(JSON.stringify(outcomes));
