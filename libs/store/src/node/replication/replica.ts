/**
 * Handles peer requests for the rows that this node replicates. Replies reflect only durable state, and a write is acknowledged
 * only once it is durable (row model, F12).
 */
import { assert, TriptychError, type RowKey } from '@app/contracts';
import type { HybridLogicalClock } from '../../core/causality/hybrid-logical-clock.js';
import { decodeHint } from '../../core/hints/hint-record.js';
import { decodeDelta, type Delta } from '../../core/row/delta.js';
import { decodeDifference, decodeKnowledge, encodeDifference, encodeKnowledge } from '../../core/row/row-difference.js';
import { namesOf } from '../../core/row/row-names.js';
import { decodeSlots } from '../../core/sync/unsynced-slots.js';
import type { DecreeVotes } from '../conditions/decree-votes.js';
import type { PeerReplyBody, PeerRequest } from '../../ports/transport.js';
import type { Clock } from '@app/time';
import type { AntiEntropy } from '../repair/anti-entropy.js';
import type { Settle } from '../rows/row-drafts.js';
import { notSynced, rowId, tableUnknown } from '../rows/row-records.js';
import type { RowStore } from '../rows/row-store.js';
import { failureOf, hintRejected } from '../store-error.js';
import type { HintedHandoff } from './hinted-handoff.js';
import type { SlotSync } from '../repair/slot-sync.js';
import type { Witness } from '../membership/witness.js';
import type { WriteRelay } from './write-relay.js';
import { checkRowKey, decoded } from '../input/fields.js';
import { rowQuarantined } from '../containment.js';

export type Answer = (body: PeerReplyBody | null, error?: unknown) => void;

const APPLIED: PeerReplyBody = { kind: 'applied' };

export class Replica {
  constructor(
    private readonly rows: RowStore,
    private readonly antiEntropy: Pick<AntiEntropy, 'answer'>,
    private readonly hlc: HybridLogicalClock,
    private readonly clock: Clock,
    private readonly slotSync: Pick<SlotSync, 'hasVote' | 'hasKept' | 'source' | 'waitingSlots'>,
    private readonly witness: Pick<Witness, 'mayAcknowledge' | 'answer'>,
    private readonly keep: HintedHandoff['storeAsStandIn'],
    private readonly hasTable: (table: string) => boolean,
    private readonly relay: Pick<WriteRelay, 'received' | 'confirmed'>,
    private readonly applyHints: RowStore['applyAll'],
    private readonly isRebuildBlocked: (key: RowKey) => boolean,
    private readonly votes: Pick<DecreeVotes, 'cast' | 'forSync'>,
  ) {}

  /**
   * Calls `answer` once, with the reply or with null and the error. A write takes effect even if its sender has stopped waiting.
   * @throws TriptychError if the request or the row is invalid, in which case `answer` is not called
   */
  handle(request: PeerRequest, answer: Answer): void {
    this.hlc.observe(request.hlc, this.clock.wallMs());
    if ('table' in request && !this.hasTable(request.table)) return answer(null, tableUnknown(request.table));
    switch (request.kind) {
      case 'apply': {
        if (!this.witness.mayAcknowledge) return answer(null, notSynced(request));
        const delta = decoded('the delta', request.delta, decodeDelta);
        this.hlc.observe(delta.hlc, this.clock.wallMs());
        const key = namesOf(request);
        this.rows.apply(key, delta, (error) => answer(error === undefined ? APPLIED : null, error));
        if (request.tracking !== undefined) this.relay.received(key, [delta], request.tracking);
        return;
      }
      case 'keep': {
        if (!this.witness.mayAcknowledge) return answer(null, notSynced(request));
        const delta = decoded('the delta', request.delta, decodeDelta);
        this.hlc.observe(delta.hlc, this.clock.wallMs());
        this.keep(request.owner, request, delta, request.delta, (isKept) => {
          if (isKept) answer({ kind: 'kept' });
          else answer(null, hintRejected());
        });
        return;
      }
      case 'hints':
        if (!this.witness.mayAcknowledge)
          return answer(
            null,
            new TriptychError('STORE_NOT_SYNCED', 'this node cannot accept writes until its peers confirm its data directory'),
          );
        return this.#takeHints(request.hints, (refused) => answer({ kind: 'taken', refused }));
      case 'digest': {
        const key = namesOf(request);
        const vote = !this.rows.header(key).isDamaged && this.slotSync.hasVote(key);
        return answer({ kind: 'digest', vote, digest: this.rows.digest(key) });
      }
      case 'pull': {
        const header = this.rows.header(request);
        if (this.rows.isQuarantined(request)) return answer(null, rowQuarantined(request));
        // A sync waits for a damaged row to be rebuilt, which a quarantine on another node prevents.
        if (header.isDamaged && this.isRebuildBlocked(request)) return answer(null, rowQuarantined(request));
        const theirs = decoded('the knowledge', request.knowledge, decodeKnowledge);
        const difference = header.isDamaged ? null : this.rows.difference(request, theirs);
        answer({
          kind: 'pulled',
          vote: !header.isDamaged && this.slotSync.hasVote(request),
          isKept: !header.isDamaged && this.slotSync.hasKept(request),
          knowledge: encodeKnowledge(header),
          difference: difference === null ? null : encodeDifference(difference),
          ...this.votes.forSync((key) => rowId(key) === rowId(request)),
        });
        return;
      }
      case 'push': {
        if (!this.witness.mayAcknowledge) return answer(null, notSynced(request));
        const pushed: Settle = (error) => {
          if (error !== undefined) return answer(null, error);
          const header = this.rows.header(request);
          answer({
            kind: 'pushed',
            vote: !header.isDamaged && this.slotSync.hasVote(request),
            knowledge: encodeKnowledge(header),
          });
        };
        const [key, difference] = [namesOf(request), decoded('the difference', request.difference, decodeDifference)];
        this.rows.applyDifference(key, difference, pushed);
        if (request.tracking !== undefined && difference.kind === 'deltas')
          this.relay.received(key, difference.deltas, request.tracking);
        return;
      }
      case 'decree':
        return this.votes.cast(namesOf(request), request, (vote) => answer({ kind: 'voted', answer: vote }));
      case 'ping':
        if (request.confirmed !== undefined) this.relay.confirmed(request.confirmed);
        return answer(
          request.isAtReserve === true ? { kind: 'pong', isSyncing: this.slotSync.waitingSlots > 0 } : { kind: 'pong' },
        );
      case 'tree':
      case 'leaves':
        return this.antiEntropy.answer(request, answer);
      case 'slots': {
        const slots = new Set(decodeSlots(request.slots));
        const votes = this.votes.forSync((key) => slots.has(namesOf(key).slot));
        return this.slotSync.source.answer(request, (body, error) => answer(body && { ...body, ...votes }, error));
      }
      case 'stream':
        return this.slotSync.source.answer(request, answer);
      case 'witness':
        return this.witness.answer(request, answer);
      default:
        answer(null, new TriptychError('REQUEST_INVALID', `unknown peer request ${String((request as PeerRequest).kind)}`));
    }
  }

  /**
   * Applies hints in one batch per row.
   * @param settle receives the indexes of the hints that could not be made durable
   */
  #takeHints(hints: readonly Uint8Array[], settle: (refused: readonly number[]) => void): void {
    const refused: number[] = [];
    const rows = new Map<string, { readonly key: RowKey; readonly deltas: Delta[]; readonly places: number[] }>();
    hints.forEach((bytes, place) => {
      const failure = failureOf(() => {
        const hint = decoded('a hint', bytes, decodeHint);
        checkRowKey(hint.key);
        if (!this.hasTable(hint.key.table)) throw tableUnknown(hint.key.table);
        const delta = decoded('a hint', hint.delta, decodeDelta);
        this.hlc.observe(delta.hlc, this.clock.wallMs());
        const id = rowId(hint.key);
        if (!rows.has(id)) rows.set(id, { key: hint.key, deltas: [], places: [] });
        const { deltas, places } = rows.get(id)!;
        deltas.push(delta);
        places.push(place);
      });
      if (failure !== undefined) refused.push(place);
    });
    let unsettled = rows.size + 1;
    const settled = (places: readonly number[], error?: Error): void => {
      assert(unsettled > 0, 'the hints for each row are settled once');
      if (error !== undefined) refused.push(...places);
      if (--unsettled === 0) settle(refused);
    };
    for (const { key, deltas, places } of rows.values()) {
      const failure = failureOf(() => this.applyHints(key, deltas, (error) => settled(places, error)));
      if (failure !== undefined) settled(places, failure);
    }
    settled([]);
  }
}
