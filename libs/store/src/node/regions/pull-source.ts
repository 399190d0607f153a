/**
 * Serves the pull rounds of other regions (region-comparison.ts). A node responds only for slots in which it has a vote. If rows
 * in those slots are damaged, it serves the other rows, but reports that it does not count as a source (G7).
 */
import { TriptychError, type RowKey } from '@app/contracts';
import type { Cancel } from '@app/time';
import { sipHash128 } from '../../core/codec/sip-hash.js';
import { knob } from '../../core/knob.js';
import { rangesOfLeaves } from '../../core/merkle/leaf-ranges.js';
import { decodeLeaves, encodeLeafRows } from '../../core/merkle/leaf-rows.js';
import { slotOfLeaf } from '../../core/merkle/merkle-tree.js';
import { answerQuestion, rangeHashes, unpackBits, type RangeHash } from '../../core/regions/range-diff.js';
import { SLOT_COUNT } from '../../core/ring/token-allocator.js';
import { decodeKnowledge } from '../../core/row/row-difference.js';
import { namesOf } from '../../core/row/row-names.js';
import { slotMap } from '../../core/sync/unsynced-slots.js';
import type { PullReplyBody, PullRequestBody } from '../../ports/region-transport.js';
import type { ClusterView } from '../membership/cluster-view.js';
import type { RowRebuild } from '../repair/row-rebuild.js';
import type { RowTree } from '../repair/row-tree.js';
import type { SlotSync } from '../repair/slot-sync.js';
import type { RowStore } from '../rows/row-store.js';
import { failureOf } from '../store-error.js';
import type { SettleSlice, TableWalker } from '../walk/table-walker.js';
import type { LinkedRegion } from './linked-region.js';
import type { RegionAnswers } from './region-answers.js';
import type { RegionLinks } from './region-links.js';
import type { Containment } from '../containment.js';

export interface PullSourcePorts {
  readonly containment: Containment;
  readonly view: Pick<ClusterView, 'self' | 'ownSlots'>;
  readonly rows: RowStore;
  readonly walker: TableWalker;
  readonly tree: RowTree;
  readonly answers: Pick<RegionAnswers, 'on' | 'rowRejection'>;
  readonly links: Pick<RegionLinks, 'regionalRows'>;
  readonly slotSync: Pick<SlotSync, 'hasVoteForAll'>;
  readonly rebuild: Pick<RowRebuild, 'damagedRows'>;
}

type Request<Kind> = Extract<PullRequestBody, { kind: Kind }>;

export const LEAVES_PER_LISTING = 256;
export const ROWS_PER_PULL = 256;
const ROWS_PER_LISTING = 1_024;
/** A response ends with the row that takes it past this size. */
const PULL_BYTES = 256 * 1024;
const MASKS_KEPT = 512;
const MASK_NAME_KEY = Buffer.from('triptych/a-mask!');

/** Returns the short name by which later requests refer to a packed mask of slots. */
export const maskName = (bits: Uint8Array): string => Buffer.from(sipHash128(MASK_NAME_KEY, bits)).toString('base64', 0, 9);

/** Returns the hashes of the non-regional rows in the given slots. */
export function crossingHashes({ tree, links }: Pick<PullSourcePorts, 'tree' | 'links'>, slots: Uint8Array): RangeHash {
  const regional = links.regionalRows.map((key) => namesOf(key)).filter(({ slot }) => slots[slot] === 1);
  const omitted = regional.map((key) => ({ leaf: key.leaf, hash: tree.hashOf(key) }));
  return rangeHashes(tree.over(slots), omitted);
}

export class PullSource {
  /** A mask takes 512 bytes, which is more than the rest of a healthy comparison, and pullers use the same ones in each round. */
  readonly #masks = new Map<string, Uint8Array>();

  constructor(private readonly ports: PullSourcePorts) {}

  serve(): void {
    const { answers, walker } = this.ports;
    answers.on('compare', (request, _from, settle) =>
      walker.atRows({ kind: 'regions', rows: [] }, () => this.#compare(request), settle),
    );
    answers.on('list', (request, _from, settle) => this.#list(request, settle));
    answers.on('pull', (request, from, settle) => {
      const wanted = request.rows.slice(0, ROWS_PER_PULL).map(([table, row, knowledge]) => ({ key: { table, row }, knowledge }));
      return walker.atRows({ kind: 'regions', rows: wanted.map(({ key }) => key) }, () => this.#pull(wanted, from), settle);
    });
  }

  #compare({ slots: given, hashes }: Request<'compare'>): PullReplyBody {
    const slots = typeof given === 'string' ? this.#masks.get(given) : this.#keepMask(given);
    if (slots === undefined) return { kind: 'compared', differing: null, isIntact: true };
    this.#checkVote(slots);
    const differing = answerQuestion(crossingHashes(this.ports, slots), hashes);
    return { kind: 'compared', differing, isIntact: this.#isIntact(slots) };
  }

  #list({ leaves: encoded, after }: Request<'list'>, settle: SettleSlice<PullReplyBody>): Cancel | void {
    const { tree, walker, containment } = this.ports;
    let leaves: number[];
    try {
      leaves = decodeLeaves(encoded);
      if (leaves.length > LEAVES_PER_LISTING)
        throw new TriptychError('REQUEST_INVALID', `cannot list ${leaves.length} leaves at once`);
    } catch (error) {
      return settle(null, containment.contain(error));
    }
    const [ranges, rowCount] = [rangesOfLeaves(leaves), knob(ROWS_PER_LISTING)];
    const list = (cursor: Iterable<RowKey>): PullReplyBody => {
      const slots = slotMap(leaves.map(slotOfLeaf));
      this.#checkVote(slots);
      const page = tree.list(cursor, null, rowCount);
      const isIntact = tree.isComplete(ranges, after, page) && this.#isIntact(slots);
      return { kind: 'listed', rows: encodeLeafRows(page.rows), more: page.more, isIntact };
    };
    return walker.byToken({ kind: 'regions', ranges, after, rowCount }, list, settle);
  }

  #pull(wanted: readonly { readonly key: RowKey; readonly knowledge: Uint8Array }[], from: LinkedRegion): PullReplyBody {
    const slots = slotMap(wanted.map(({ key }) => namesOf(key).slot));
    this.#checkVote(slots);
    const differences: (Uint8Array | null)[] = [];
    let byteCount = 0;
    let isIntact = true;
    for (const { key, knowledge } of wanted) {
      if (byteCount >= knob(PULL_BYTES)) break;
      let difference = null as Uint8Array | null;
      if (failureOf(() => (difference = this.#difference(key, knowledge, from))) !== undefined) isIntact = false;
      differences.push(difference);
      byteCount += difference?.length ?? 0;
    }
    return { kind: 'differences', differences, isIntact: isIntact && this.#isIntact(slots) };
  }

  /** @throws TriptychError if the row is damaged or regional, or uses a table or a feature that is not active */
  #difference(key: RowKey, knowledge: Uint8Array, from: LinkedRegion): Uint8Array | null {
    const rejection = this.ports.answers.rowRejection(key);
    if (rejection !== null) throw rejection;
    const difference = this.ports.rows.difference(key, decodeKnowledge(knowledge));
    return difference && from.encode(key, difference);
  }

  #checkVote(slots: Uint8Array): void {
    const { view, tree, slotSync } = this.ports;
    const { self: node, ownSlots } = view;
    if (slots.some((isAsked, slot) => isAsked > ownSlots[slot]!))
      throw new TriptychError('STORE_NOT_REPLICA', `${node} is not a replica of all requested slots`, { node });
    if (!tree.isReady || !slotSync.hasVoteForAll(slots))
      throw new TriptychError('STORE_NOT_SYNCED', `${node} is still starting or syncing its rows`, { node });
  }

  /** The tree omits damaged rows, so equal hashes prove nothing about them. Call this last, because any read may find damage. */
  #isIntact(slots: Uint8Array): boolean {
    if (this.ports.containment.hasQuarantinedIn(slots)) return false;
    return this.ports.rebuild.damagedRows.every((key) => slots[namesOf(key).slot] === 0);
  }

  #keepMask(bits: Uint8Array): Uint8Array {
    const slots = unpackBits(bits, SLOT_COUNT);
    if (this.#masks.size >= MASKS_KEPT) this.#masks.delete(this.#masks.keys().next().value!);
    this.#masks.set(maskName(bits), slots);
    return slots;
  }
}
