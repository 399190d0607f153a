/** Sends the same requests to a young cluster and to old ones, through the loss of one zone and then two, and compares every outcome. */
import { beforeAll, expect, it } from 'vitest';
import type { ConsistencyLevel, RowKey, TriptychError } from '@app/contracts';
import { addOf, AGED_STARTS, ageRows, favorites, testCluster } from '@app/store/testing';
import { clientOf, ClusterTransport, type Gateway, TokenDevice } from '@app/store-client/testing';

const REMOVE = { kind: 'remove' } as const;
const DEAD_PER_LIVE_OWNER = 10;
const LEVELS: readonly (readonly [read: ConsistencyLevel, write: ConsistencyLevel])[] = [
  ['ONE', 'ONE'],
  ['ONE', 'QUORUM'],
  ['SESSION', 'ONE'],
  ['SESSION', 'SESSION'],
  ['QUORUM', 'QUORUM'],
  ['LINEARIZABLE', 'LINEARIZABLE'],
];

/** Returns each request's name and outcome. */
function outcomesAfter(starts: number): string[] {
  const cluster = testCluster({ seed: 90 });
  const transport = new ClusterTransport(cluster);
  const [a, b] = ['zone-a', 'zone-b'].map((zone) => ({ cluster, ...clientOf(cluster, zone, transport) })) as Gateway[];
  const sessions = LEVELS.map(([read, write]) => {
    const [edited, batched, readOnly, young] = [0, 1, 2, 3].map((at) => favorites(`${read}-${write}-${at}`)) as RowKey[];
    return { read, write, device: new TokenDevice(), edited: edited!, batched: batched!, readOnly: readOnly!, young: young! };
  });
  const old = sessions.flatMap(({ edited, batched, readOnly }) => [edited, batched, readOnly]);
  if (starts > 0) {
    ageRows(cluster, old, starts);
    const guests = Array.from({ length: DEAD_PER_LIVE_OWNER * 4 * sessions.length }, (_, at) => favorites(`guest-${at}`));
    ageRows(cluster, guests, 2);
  }
  const outcomes: string[] = [];
  const note = (name: string, device: TokenDevice, request: () => string[] | void): void => {
    try {
      outcomes.push(`${name}: ${(request() ?? ['done']).join()}${device.achieved.tokenAhead ? ' (token ahead)' : ''}`);
    } catch (error) {
      outcomes.push(`${name}: failed with ${(error as TriptychError).code}`);
    }
    cluster.advance(20);
  };
  const useAll = (stage: string, via: Gateway): void => {
    for (const { read, write, device, edited, batched, readOnly, young } of sessions) {
      const step = (name: string, request: () => string[] | void): void =>
        note(`${stage} ${read}/${write} ${name}`, device, request);
      for (const key of [edited, batched, readOnly, young]) step(`list ${key.row}`, () => device.list(via, key, read));
      step('add', () => device.write(via, edited, stage, addOf(), write));
      step('add another', () => device.write(via, edited, 'brief', addOf(), write));
      step('move', () => device.write(via, edited, stage, { kind: 'move', placement: 'first' }, write));
      step('remove', () => device.write(via, edited, 'brief', REMOVE, write));
      step('clear', () => void device.send(via, batched, (row, context) => via.store.clear({ ...row, level: write }, context)));
      const add = [{ item: stage, value: new Uint8Array(0) }];
      step(
        'batch',
        () => void device.send(via, batched, (row, context) => via.store.writeAll({ ...row, level: write, add }, context)),
      );
    }
  };
  const writeElsewhere = (item: string): void => {
    for (const key of old) cluster.add(key.row, item, { via: 'b1' });
    cluster.advance(20);
  };

  useAll('healthy', a!);
  // The lists change, and the nodes forget their recent operations.
  writeElsewhere('unseen');
  for (const node of cluster.nodes) {
    cluster.restart(node);
    cluster.advance(1_000);
  }
  transport.crash('a1');
  useAll('one-down', b!);
  useAll('still-down', a!);

  transport.crash('c1');
  for (const session of sessions) {
    const device = (session.device = new TokenDevice());
    for (const key of [session.edited, session.batched, session.readOnly])
      note(`two-down ${key.row}`, device, () => device.list(b!, key, 'ONE'));
  }
  transport.start('c1');
  cluster.advance(5_000);
  writeElsewhere('later');
  useAll('one-back', b!);
  return outcomes;
}

let young: string[];
beforeAll(() => void (young = outcomesAfter(0)));

it('[F19] a young cluster serves every request', () => {
  expect(young).toHaveLength(258);
  expect(young.filter((outcome) => /failed|ahead/.test(outcome))).toEqual([]);
});

// Three lists of 30 actors fit in a token only one or two at a time.
it.each([30, AGED_STARTS])('[F19] a cluster that has had %i starts gives the same responses', (starts) => {
  expect(outcomesAfter(starts)).toEqual(young);
});
