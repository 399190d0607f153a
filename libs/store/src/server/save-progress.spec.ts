import { catchError, concatMap, defer, EMPTY, forkJoin, map, type Observable, of } from 'rxjs';
import { expect, it } from 'vitest';
import { type Operation, PATTERNS, type PrepareReply, progressRow, type TriptychError } from '@app/contracts';
import type { Peer, WireHandler, WireServer } from '@app/wire';
import { COMMIT, PREPARE } from '../core/codec/client-messages.js';
import { testCluster } from '../testing/test-cluster.js';
import { NodeMessages } from './node-messages.js';

const ROW = progressRow('wishes', 'shop');
const READER = { name: 'shop-1a2b', rights: { read: ['wishes'], write: [] } } as unknown as Peer;
const add = (bytes = 1): Operation => ({ kind: 'add', value: new Uint8Array(bytes) });
const outcomeOf = (call$: Observable<unknown>): Observable<string> =>
  call$.pipe(
    map(() => 'done'),
    catchError(({ code }: TriptychError) => of(code)),
  );

function reader() {
  const cluster = testCluster();
  const node = cluster.node('a1');
  const handlers = new Map<string, WireHandler>();
  const handle = (pattern: string, handler: WireHandler): unknown => handlers.set(pattern, handler);
  const messages = new NodeMessages(node, { admit: (...call) => call[4](), servedPeer() {} }, { answer: () => EMPTY });
  messages.serveDirectly({ handle } as WireServer);
  const send = (pattern: string, payload: Uint8Array) =>
    defer(() => handlers.get(pattern)!(payload, cluster.context(), READER, null as never) as Observable<PrepareReply>);
  const commit = (delta: Uint8Array) => send(PATTERNS.commit, COMMIT.encodeRequest({ ...ROW, delta }));
  const write = (item: string, operation = add()) =>
    send(PATTERNS.prepare, PREPARE.encodeRequest({ ...ROW, item, operation })).pipe(
      concatMap(({ delta }) => (delta === null ? of(null) : commit(delta))),
      outcomeOf,
    );
  return { cluster, node, commit, write };
}

it('a reader can store only 256 items, which it can still replace and remove', () => {
  const { cluster, node, write } = reader();
  cluster.run(forkJoin(Array.from({ length: 260 }, (_, at) => write(`item-${at}`))));
  expect(node.heldRow(ROW).itemCount).toBe(256);
  const writes = [write('more'), write('item-0'), write('item-1', { kind: 'remove' }), write('more')];
  expect(writes.map((write$) => cluster.run(write$))).toEqual(['LIST_FULL', 'done', 'done', 'done']);
});

it('a reader cannot enlarge an item with a large value, concurrent writes, moves or its own deltas', () => {
  const { cluster, node, commit, write } = reader();
  expect(cluster.run(write('item', add(400)))).toBe('STORE_VALUE_TOO_LARGE');
  cluster.run(forkJoin([write('item'), write('item'), write('item')]));
  expect(cluster.run(write('item', { kind: 'move', placement: 'first' }))).toBe('REQUEST_INVALID');
  const { delta } = cluster.run(node.prepare({ ...ROW, item: 'item', operation: add(8_000) }, cluster.context()));
  expect(cluster.run(outcomeOf(commit(delta!)))).toBe('ACCESS_DENIED');
  expect(node.heldRow(ROW).items[0]!.versions).toHaveLength(1);
});
