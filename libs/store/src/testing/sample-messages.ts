/** A valid sample of every message that a store node accepts, for extremes.ts. A kind without a sample does not compile. */
import { CONSISTENCY_LEVELS, type Operation, PATTERNS, type RowKey } from '@app/contracts';
import type { SeededRandom } from '@app/time';
import type { BackupRequest } from '../core/backup/backup-messages.js';
import type { RestoreRequest } from '../core/backup/restore-messages.js';
import { CausalContext } from '../core/causality/causal-context.js';
import type { Dot } from '../core/causality/dot.js';
import { readingAt } from '../core/causality/hybrid-logical-clock.js';
import { encodeSeen, NOTHING_SEEN } from '../core/causality/seen-row.js';
import { ByteWriter } from '../core/codec/byte-writer.js';
import { COMMIT, LIST, PREPARE } from '../core/codec/client-messages.js';
import { decreeActorOf, encodeProposal } from '../core/conditions/decree.js';
import { encodeHint } from '../core/hints/hint-record.js';
import { encodeMembership, membershipHash } from '../core/membership/membership-record.js';
import { encodeRanges } from '../core/merkle/leaf-ranges.js';
import { encodeLeafRows, encodeLeaves } from '../core/merkle/leaf-rows.js';
import { encodeQuestion, type Ranges } from '../core/regions/range-diff.js';
import { regionTagOf } from '../core/regions/region-tag.js';
import { encodeShipment, encodeWrite } from '../core/regions/shipment.js';
import { SLOT_COUNT } from '../core/ring/token-allocator.js';
import { NOTHING_KNOWN } from '../core/row/causal-map.js';
import { encodeDelta, type Version } from '../core/row/delta.js';
import { encodeDifference, encodeKnowledge } from '../core/row/row-difference.js';
import { namesOf } from '../core/row/row-names.js';
import { encodeSlots } from '../core/sync/unsynced-slots.js';
import type { RegionRequest } from '../ports/region-transport.js';
import type { PeerRequest } from '../ports/transport.js';
import { encoded } from './extremes.js';
import type { TestCluster } from './test-cluster.js';

type Pattern = (typeof PATTERNS)[keyof typeof PATTERNS];
type ByKind<Message extends { kind: string }> = Record<Message['kind'], object>;

export const SAMPLE_ITEMS = ['one', 'two', 'three'];
export const SAMPLE_VALUE = Buffer.from('\x01{"a":1}');

/** @param key a row that holds SAMPLE_ITEMS */
export function sampleMessages(cluster: TestCluster, key: RowKey, random: SeededRandom): Record<Pattern, readonly unknown[]> {
  const node = cluster.node('a1');
  const nowMs = cluster.clock.wallMs();
  const [hlc, item, value] = [readingAt(nowMs), random.pick([...SAMPLE_ITEMS, 'new']), SAMPLE_VALUE];
  const maybe = (fields: object): object => (random.below(2) === 0 ? fields : {});

  // The dots name the actors of the nodes themselves.
  const { actor = '1'.repeat(16), from: counter = 1 } =
    random.pick([...node.rows.header(key).context.intervals(), undefined]) ?? {};
  const known = { actor, counter };
  const dot = { actor, counter: 1_000 + random.below(1_000) };
  const context = (dots: object[]): unknown => encoded(dots, (changed: Dot[]) => CausalContext.of(changed));
  const versions: Record<Version['facet'] | 'creation', object> = {
    creation: {
      facet: 'cell',
      position: 'T1',
      value,
      creation: {
        fields: [{ name: 'a', json: '2' }],
        follows: [known],
        carried: [{ name: 'b', json: '1', dot: known, hlc: 1, bases: [known] }],
      },
    },
    cell: { facet: 'cell', position: 'T1', value },
    place: { facet: 'place', position: 'U1', bases: [known] },
    update: { facet: 'update', fields: [{ name: 'a', json: '2', dot, hlc, bases: [known] }] },
  };
  const fields = { item, dot, hlc, supersedes: [known], version: random.pick([null, versions.cell, ...Object.values(versions)]) };
  const delta = encoded(fields, encodeDelta);
  const decree = { actor: decreeActorOf(item, regionTagOf(node.ring().clusterId)), counter: 1 + random.below(3) };
  const proposal = encoded({ decree, delta }, encodeProposal);
  const session = { ...NOTHING_SEEN, context: context([known]), hlc, pending: [{ item, dot }] };
  const seen = encoded({ ...session, ...maybe({ region: 1, recent: [{ item, dot }] }) }, encodeSeen);
  const state = { context: context([dot]), voided: context([{ actor, counter: 5_000 }]) };
  const knowledge = encoded(state, encodeKnowledge);
  const snapshot = { ...state, base: NOTHING_KNOWN, live: context([dot]), versions: [{ ...fields, version: versions.cell }] };
  const differences = { deltas: { deltas: [fields], isPartial: false }, snapshot: { snapshot } };
  const difference = encoded(random.pick(withKinds(differences)), encodeDifference);

  const row = { ...key, level: random.pick(['QUORUM', random.pick(CONSISTENCY_LEVELS)]), ...maybe({ seen }) };
  const place = { position: 'T1', item };
  const placement = random.pick(['first', 'last', { before: 'two' }, { after: 'two' }]);
  const operations: ByKind<Operation> = {
    add: { value, ...maybe({ placement }) },
    remove: {},
    move: { placement },
    update: { fields: [{ name: 'a', json: '2' }], ...maybe({ defaults: value }) },
  };
  const write = {
    ...row,
    item,
    ...maybe({ pending: delta }),
    ...maybe({ writtenAtMs: nowMs, writtenBeforeMs: nowMs }),
    ...maybe({ refreshAtMs: nowMs, isCopy: true }),
    ...maybe({ condition: { spareDot: dot, forLimits: true, needsItem: true } }),
  };
  const pages = [
    { everyRegion: true },
    { forLimits: true },
    { withHidden: true },
    { after: place },
    { fromEnd: true, before: place },
    { where: { a: 'b' } },
  ];
  const newItems = [{ item, value, writtenAtMs: nowMs }];
  const binary = (codec: { encodeRequest(request: never): unknown }, request: object): unknown =>
    encoded(request, (changed) => codec.encodeRequest(changed));

  const { leaf, slot, keys } = namesOf(key);
  const [from, after, leaves] = ['b1', random.pick([null, key]), encoded([leaf], encodeLeaves)];
  const tracking = maybe({ tracking: { serial: 1, confirmed: [1] } });
  const membership = encoded(node.members.membership, encodeMembership);
  const follows = { epoch: node.members.membership!.epoch, hash: membershipHash(encodeMembership(node.members.membership!)) };
  const ballot = { round: 1, attempt: '1'.repeat(16) };
  const hash = new Uint8Array(16);
  const peer: ByKind<PeerRequest> = {
    apply: { ...key, delta, ...tracking },
    keep: { ...key, delta, owner: from },
    digest: key,
    pull: { ...key, knowledge },
    push: { ...key, difference, ...tracking },
    decree: { ...key, decree, ballot, ...maybe({ value: delta }) },
    hints: { hints: [encoded({ key, delta }, encodeHint)] },
    tree: { from, question: encoded([1, 1, 1], varints) },
    leaves: { from, leaves, after, lag: 1 },
    slots: { slots: encoded([slot], encodeSlots), after, hash, canStream: random.below(2) === 0 },
    stream: {
      ranges: encoded([{ start: leaf, end: leaf + 1 }], encodeRanges),
      held: encoded([{ key, digest: hash }], encodeLeafRows),
      after,
      isSorted: random.below(2) === 0,
    },
    // A false claim in the name of a member would rightly make that member rebuild.
    witness: { from: 'd1', isAsking: false, claim: { generation: 1, id: '1'.repeat(16), lsn: 1 } },
    ping: { from, confirmed: [1], isAtReserve: false },
    rounds: {},
    gossip: { digest: { ...follows, adopted: Uint8Array.of(7), hasVoted: false, offer: { from, features: ['a'] } } },
    learn: { membership },
    promise: { follows, ballot },
    accept: { follows, ballot, value: membership },
    progress: { probe: [cluster.memberOf(from)] },
  };
  const region: ByKind<RegionRequest> = {
    compare: {
      slots: new Uint8Array(SLOT_COUNT / 8).fill(0xff),
      hashes: encoded({ depth: 2, indexes: [1] }, (ranges: Ranges) => encodeQuestion(() => hash, ranges)),
    },
    list: { leaves, after },
    pull: { rows: [[key.table, key.row, knowledge]] },
    fetch: { ...key, knowledge, level: 'QUORUM', ...maybe({ seen }), ...maybe({ difference }) },
    ping: {},
    ship: { shipment: encoded([encoded({ key, deltas: [fields] }, encodeWrite)], encodeShipment) },
    ring: {},
  };
  const mark = { id: 'mark', sentAtMs: nowMs };
  const backup: ByKind<BackupRequest> = {
    begin: {},
    standing: {},
    mark: { mark },
    remember: { records: [{ id: 'history', location: '/backup', number: 1, marks: [mark.id] }] },
    completed: { mark },
    read: { name: 'log-1', offset: 0, length: 1, known: hash },
    end: {},
  };
  const part = random.pick([{ difference }, { record: cluster.engine('a1').get(keys.header()) }]);
  const restore: ByKind<RestoreRequest> = {
    inspect: { activate: [key.table] },
    merge: { epochMark: node.members.mark, parts: [{ ...key, hlc, ...part }] },
  };

  return {
    [PATTERNS.list]: pages.map((page) => binary(LIST, { ...row, limit: 10, ...page })),
    [PATTERNS.get]: [{ ...row, items: [item], isBasis: false, ...maybe({ forLimits: true }) }],
    [PATTERNS.prepare]: withKinds(operations).map((operation) => binary(PREPARE, { ...write, operation })),
    [PATTERNS.prepareBatch]: [{ ...row, add: newItems, remove: ['four'], ...maybe({ refreshAtMs: nowMs, isCopy: true }) }],
    [PATTERNS.prepareAll]: [{ ...row, items: newItems, onlyIfNew: false, isCopy: true }],
    [PATTERNS.commit]: [
      binary(COMMIT, { ...row, delta }),
      binary(COMMIT, { ...row, delta: proposal, decree: random.pick(['take', 'close']) }),
    ],
    [PATTERNS.commitAll]: [{ ...row, deltas: [delta] }],
    [PATTERNS.watch]: [{ ...key, ...maybe({ seen }), ...maybe({ atLeast: seen }) }],
    [PATTERNS.count]: [{ table: key.table, item }],
    [PATTERNS.scan]: [
      { table: key.table, fromSlot: 0, toSlot: SLOT_COUNT, limit: 10, epoch: follows.epoch, ...maybe({ after: key }) },
    ],
    [PATTERNS.activateOverflow]: [{}],
    [PATTERNS.declareIndex]: [{ table: 'user-maps', list: 'cart' }],
    [PATTERNS.owners]: [
      { table: 'user-maps', list: 'cart', item, limit: 10, epoch: follows.epoch, ...maybe({ after: key.row }) },
    ],
    [PATTERNS.journal]: [
      {
        table: 'user-sets',
        suffix: ':wishes',
        follower: 'mirror',
        parts: [{ part: 1, lagMs: 5, ...maybe({ cursor: { journal: 'abc', offset: 0 } }), ...maybe({ scanFrom: 0 }) }],
      },
    ],
    [PATTERNS.wait]: [
      {
        waitMs: 0,
        epoch: follows.epoch,
        rows: [{ ...key, digest: 'abc' }],
        journals: [
          {
            table: 'user-sets',
            suffix: ':wishes',
            follower: 'mirror',
            parts: [{ part: 1, cursor: { journal: 'abc', offset: 0 } }],
          },
        ],
      },
    ],
    [PATTERNS.ring]: [{}],
    [PATTERNS.peer]: withKinds(peer, { hlc, epoch: node.members.mark }),
    [PATTERNS.region]: withKinds(region, maybe({ epoch: follows.epoch })),
    [PATTERNS.backup]: withKinds(backup, { run: 'run' }),
    [PATTERNS.restore]: withKinds(restore),
  };
}

const withKinds = (bodies: Record<string, object>, common: object = {}): object[] =>
  Object.entries(bodies).map(([kind, body]) => ({ kind, ...common, ...body }));

function varints(numbers: readonly number[]): Uint8Array {
  const writer = new ByteWriter();
  for (const number of numbers) writer.varint(number);
  return writer.finish();
}
