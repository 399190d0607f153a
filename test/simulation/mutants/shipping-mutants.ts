/** Bugs in shipping between regions and in EACH_QUORUM. */
import { COMMITS, PREPARATION, type Mutant } from './mutant.js';

const SHIPPING = 'libs/store/src/node/regions/shipping.ts';
const SHIPPING_SPEC = 'libs/store/src/node/regions/shipping.spec.ts';
const EVERY_REGION = 'libs/store/src/node/regions/every-region.ts';
const EVERY_REGION_SPEC = 'libs/store/src/node/regions/every-region.spec.ts';

export const SHIPPING_MUTANTS: readonly Mutant[] = [
  {
    name: 'linked-add-writes-nothing',
    breaks: 'G1: in a linked cluster, an add always writes',
    file: PREPARATION,
    find: '(this.ports.hasRegions() && !resolved.isImport)',
    replace: 'false',
    foundBy: SHIPPING_SPEC,
    test: 'survives an older removal from another region',
  },
  {
    name: 'receiver-ships-onward',
    breaks: 'a write crosses once for each region',
    file: COMMITS,
    find: "origin !== 'region' && shipping.needsShipping",
    replace: 'shipping.needsShipping',
    foundBy: SHIPPING_SPEC,
    test: 'on every replica of every region',
  },
  {
    name: 'repeated-commit-ships-again',
    breaks: 'a write crosses once for each region',
    file: SHIPPING,
    find: '!deltas.every(({ dot }) => context.has(dot))',
    replace: 'true',
    foundBy: SHIPPING_SPEC,
    test: 'ships a write once',
  },
  {
    name: 'receiver-acknowledges-one-copy',
    breaks: 'a shipped write is acknowledged when a quorum has it',
    file: COMMITS,
    find: "deltas, 'QUORUM', null, context, () => null, 'region');",
    replace: "deltas, 'ONE', null, context, () => null, 'region');",
    foundBy: SHIPPING_SPEC,
    test: 'only when a quorum of the region has it',
  },
  {
    name: 'receiver-enforces-item-limit',
    breaks: 'replication never rejects a write because the list is full',
    file: COMMITS,
    find: 'check(isRowKey(key) && deltas.length > 0,',
    replace:
      'check(isRowKey(key) && deltas.length > 0 && this.ports.rows.latestHeader(key).itemCount < this.ports.tables.get(key.table)!.maxItemsPerRow,',
    foundBy: SHIPPING_SPEC,
    test: 'does not enforce the item limit',
  },
  {
    name: 'receiver-stores-any-row',
    breaks: 'the settings, and tables that are not in use, are not stored for another region',
    file: SHIPPING,
    find: 'if (answers.rowRejection(write.key) !== null) return settled(index);',
    replace: '',
    foundBy: SHIPPING_SPEC,
    test: 'must not be stored',
  },
  {
    name: 'each-quorum-fetches-nothing',
    breaks: 'G6: EACH_QUORUM first fetches the row from every region',
    file: EVERY_REGION,
    find: 'const regions = this.#regionsOf(key);',
    replace: 'const regions: LinkedRegion[] = [];',
    foundBy: EVERY_REGION_SPEC,
    test: 'removes an add that has not crossed',
  },
  {
    name: 'each-quorum-sends-only-its-delta',
    breaks: 'G6: EACH_QUORUM puts what it has read on a quorum of every region',
    file: EVERY_REGION,
    find: 'theirs.onQuorum.covers(target) ? EMPTY : send(theirs)',
    replace: 'EMPTY',
    foundBy: EVERY_REGION_SPEC,
    test: 'delivers an earlier removal',
  },
  {
    name: 'each-quorum-write-does-not-wait',
    breaks: 'G6: a write at EACH_QUORUM waits for every region',
    file: COMMITS,
    find: "if (level !== 'EACH_QUORUM') return call.answer(result);",
    replace: 'return call.answer(result);',
    foundBy: EVERY_REGION_SPEC,
    test: 'survives the loss of its region',
  },
  {
    name: 'each-quorum-write-on-one-replica',
    breaks: 'G6: the other region acknowledges only what a quorum has',
    file: 'libs/store/src/node/regions/row-fetch.ts',
    find: '.pipe(concatMap(() => read$))',
    replace: '.pipe(map(() => ({ seen: encodeSeen({ ...NOTHING_SEEN, context: rows.header(request).context }) })))',
    foundBy: EVERY_REGION_SPEC,
    test: 'survives the loss of its region',
  },
  {
    name: 'sweep-stays-in-its-region',
    breaks: 'an erasure stays open until every region has been swept',
    file: 'libs/services/privacy/sweep.ts',
    find: 'inEveryRegion(stores.store)',
    replace: 'stores.store',
    foundBy: 'libs/services/privacy/across-regions.spec.ts',
  },
  {
    name: 'unlinked-add-writes-nothing',
    breaks: 'G1: a region that is linked again brings its old removals',
    file: 'libs/store/src/node/node-layers.ts',
    find: 'hasRegions: () => view.membership?.regions !== undefined',
    replace: 'hasRegions: () => upcalls.shipping().ports.links.isLinked',
    foundBy: SHIPPING_SPEC,
    test: 'unlinked at the time',
  },
];
