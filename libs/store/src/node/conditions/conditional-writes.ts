/**
 * The coordinator's part in a conditional write (README.md). PREPARE ties the delta to the decree that follows the state it has read,
 * and the client checks its condition on that state. COMMIT then decides the decree, and commits whichever delta was chosen.
 */
import { catchError, concatMap, defer, finalize, map, type Observable, of } from 'rxjs';
import {
  type Achieved,
  type CallContext,
  type CommitReply,
  type CommitRequest,
  type ConsistencyLevel,
  type PrepareReply,
  type PrepareRequest,
  type RowKey,
  TriptychError,
} from '@app/contracts';
import type { Dot } from '../../core/causality/dot.js';
import { encodeSeen, seenAfterPrepare, seenAfterWrite } from '../../core/causality/seen-row.js';
import {
  decodeProposal,
  encodeProposal,
  endingDecree,
  isDecree,
  nextDecree,
  PROPOSAL_MAX_BYTES,
  decreeActorOf,
} from '../../core/conditions/decree.js';
import { replicasRequired } from '../../core/quorum/consistency-level.js';
import { deltaAddsData } from '../../core/row/adds-data.js';
import { hasSeen } from '../../core/row/causal-map.js';
import { decodeDelta, type Delta, encodeDelta, hasFields, isCreation } from '../../core/row/delta.js';
import { lastWrittenAtMs } from '../../core/row/refresh.js';
import { sameBytes } from '../../core/row/row-header.js';
import { namesOf } from '../../core/row/row-names.js';
import { backgroundCall } from '../ask-peer.js';
import { checkSuperseded, decodeRequestDelta, isDot } from '../input/client-state.js';
import { check, decoded } from '../input/fields.js';
import type { ClientCall } from '../replication/client-call.js';
import {
  achievedBy,
  type CoordinatorPorts,
  isQuorum,
  placementOf,
  type ReplyBasis,
  replyOf,
  requireUpdates,
} from '../replication/coordinator-ports.js';
import type { FoundItem, PreparedWrite } from '../replication/delta-preparation.js';
import { refuseLevel, resolveWrite } from '../replication/resolved-request.js';
import { notSynced } from '../rows/row-records.js';
import { reportViolation, rethrowViolation } from '../store-error.js';
import { DecreeAgreement, type DecreeAgreementPorts } from './decree-agreement.js';
import { decreeId, type DecreeVotes } from './decree-votes.js';

export interface ConditionPorts {
  readonly random: DecreeAgreementPorts['random'];
  readonly votes: DecreeVotes;
  /** Whether the cluster has activated FORMAT_9_FEATURE. */
  readonly isActive: () => boolean;
  readonly regionTag: number;
  /** Both restart in a new epoch. `read` repairs the row at the level. */
  readonly read: (key: RowKey, level: ConsistencyLevel, context: CallContext) => Observable<Achieved>;
  readonly commitChosen: (key: RowKey, delta: Delta, level: ConsistencyLevel, context: CallContext) => Observable<Achieved>;
}

const FINISH_TIMEOUT_MS = 1_000;
/** A delta needs an item, even if it changes none. */
const NO_ITEM = '-';

export class ConditionalWrites {
  readonly agreement: DecreeAgreement;
  /** The number of this node's proposers in each decree. */
  readonly #proposing = new Map<string, number>();

  constructor(private readonly ports: CoordinatorPorts & ConditionPorts) {
    this.agreement = new DecreeAgreement({ ...ports, repair: (key, context) => ports.read(key, 'QUORUM', context) });
  }

  /** @throws TriptychError LEVEL_NOT_ALLOWED */
  checkLevel(level: ConsistencyLevel): void {
    const isEnough = isQuorum(this.ports, replicasRequired(level, this.ports.view.replicationFactor));
    refuseLevel(!isEnough || level === 'SESSION' || level === 'ANY', 'a conditional write needs at least a quorum');
  }

  /**
   * Returns the reply to a PREPARE, or null if the cluster does not decide conditional writes yet.
   * @param prepare builds the delta from exactly the versions in `found`
   */
  propose(
    request: PrepareRequest,
    found: FoundItem,
    { achieved, seen }: ReplyBasis,
    prepare: (decree: Dot) => PreparedWrite,
  ): PrepareReply | null {
    const { minter, isActive, regionTag } = this.ports;
    if (!isActive()) return null;
    const { spareDot, forLimits } = request.condition!;
    const spare = spareDot === undefined || hasSeen(found.row, spareDot as Dot) ? null : (spareDot as Dot);
    const decree = nextDecree(found.row, decreeActorOf(request.item, regionTag));
    // A write that changes nothing needs a decree too, so that no earlier write of unknown outcome can follow it.
    const { delta, item } = minter.reusing(spare, () => {
      const prepared = prepare(decree);
      return { item: prepared.item, delta: prepared.delta ?? this.#emptyDelta(request, request.item) };
    });
    return {
      achieved,
      seen: encodeSeen(seenAfterPrepare(seen, delta, found.item === null)),
      delta: encodeProposal({ decree, delta: encodeDelta(delta) }),
      item,
      found: { item: found.item && forLimits ? { ...found.item, writtenAtMs: lastWrittenAtMs(found.versions) } : found.item },
    };
  }

  /** Responds once the decree is over, with `isLost` if another delta has taken it. */
  commit(request: CommitRequest, context: CallContext, call: ClientCall<CommitReply>): void {
    const { rows, sessions, admission, votes, hlc, isActive, regionTag } = this.ports;
    const resolved = resolveWrite(request, this.ports);
    const { level } = resolved;
    this.checkLevel(level);
    const seen = sessions().beforeCommit(resolved);
    const { decree, delta: bytes } = decoded('the proposal', request.delta, decodeProposal);
    const delta = decodeRequestDelta(bytes, request);
    check(
      isDecree(decree) && isDot(decree) && ![delta.dot, ...delta.supersedes].some(isDecree),
      'the proposal has an invalid decree',
    );
    check(bytes.length <= PROPOSAL_MAX_BYTES, 'the proposal is too large');
    checkSuperseded([delta], request, rows);
    const key = namesOf(request);
    placementOf(this.ports, key);
    this.ports.checkWritable(key);
    if (!this.ports.hasVote(key)) throw notSynced(key);
    const isOwnDecree = decree.actor === decreeActorOf(delta.item, regionTag);
    // A node that has not heard of the activation yet will, so the client must try another one.
    if (isOwnDecree && !isActive()) throw notSynced(key);
    const isProposed = request.decree === 'take';
    if (isProposed) {
      // A chosen delta can no longer be rejected.
      if (hasFields(delta)) requireUpdates(this.ports, key.table, isCreation(delta));
      admission.checkRoom(key, level, deltaAddsData(delta));
      if (votes.isFull) throw new TriptychError('WIRE_OVERLOADED', 'too many conditional writes are undecided');
    }

    const hasDelta = (): boolean => rows.header(key).context.has(delta.dot);
    const inRow = (): Observable<Achieved | null> => (hasDelta() ? this.ports.read(key, level, context) : of(null));
    // A delta from a region that runs 0.4.0 can name a decree, and so bring it here before the chosen delta.
    const afterRepair = (): Observable<Achieved | null> =>
      hasDelta() || !this.ports.hasRegions() ? inRow() : this.ports.read(key, 'QUORUM', context).pipe(concatMap(inRow));
    const outcome$ = isOwnDecree
      ? this.#decide(key, decree, isProposed ? bytes : null, true, context).pipe(
          concatMap((chosen) => {
            if (chosen === null) return afterRepair();
            const isWon = sameBytes(chosen, bytes);
            const committed$ = this.#commitChosen(key, decree, chosen, isWon ? level : 'QUORUM', context);
            return committed$.pipe(map((achieved) => (isWon ? achieved : null)));
          }),
        )
      : // Only its own region can decide a decree. This one knows the outcome once the decree has arrived.
        this.ports.read(key, 'QUORUM', context).pipe(
          concatMap(() => {
            if (hasSeen(rows.header(key), decree)) return inRow();
            throw new TriptychError('STORE_WRITE_UNCERTAIN', 'the conditional write began in another region');
          }),
        );
    const running = outcome$
      .pipe(
        map((achieved): CommitReply =>
          achieved === null
            ? { ...replyOf({ achieved: achievedBy(this.ports, level, []), seen }), isLost: true }
            : replyOf({ achieved, seen: seenAfterWrite(seen, delta, true, hlc.last) }),
        ),
        catchError(asUncertain),
      )
      .subscribe({ next: (reply) => call.answer(reply), error: (error: unknown) => call.fail(error) });
    call.onCancel(() => running.unsubscribe());
  }

  /** Ends a decree whose proposer may have failed: with the delta that may have been chosen, or else with an empty one (F54). */
  finish(key: RowKey, decree: Dot): void {
    const { clock, hasVote, admission } = this.ports;
    if (this.#proposing.has(decreeId(key, decree)) || !hasVote(key) || admission.isReadOnly) return;
    const context = { ...backgroundCall(clock, 'conditional-write', FINISH_TIMEOUT_MS), priority: 'write' } as const;
    this.#decide(key, decree, null, false, context)
      .pipe(concatMap((chosen) => (chosen === null ? [] : this.#commitChosen(key, decree, chosen, 'QUORUM', context))))
      // The vote becomes overdue again.
      .subscribe({ error: reportViolation });
  }

  /** @param own the delta to propose, or null to propose an empty one */
  #decide(
    key: RowKey,
    decree: Dot,
    own: Uint8Array | null,
    yields: boolean,
    context: CallContext,
  ): Observable<Uint8Array | null> {
    return defer(() => {
      const id = decreeId(key, decree);
      const count = (change: number): void => {
        const now = (this.#proposing.get(id) ?? 0) + change;
        if (now === 0) this.#proposing.delete(id);
        else this.#proposing.set(id, now);
      };
      count(1);
      const delta = (): Uint8Array => (own ??= encodeDelta(this.#emptyDelta(key, NO_ITEM)));
      return this.agreement.decide({ key, decree, delta, yields }, context).pipe(finalize(() => count(-1)));
    });
  }

  #commitChosen(
    key: RowKey,
    decree: Dot,
    chosen: Uint8Array,
    level: ConsistencyLevel,
    context: CallContext,
  ): Observable<Achieved> {
    const delta = decodeDelta(chosen);
    const row = this.ports.rows.latestHeader(key);
    // A client can forge a dot that the row already has. Replicas would skip that delta, and the decree would never end.
    const isSkipped = row.context.has(delta.dot) && !hasSeen(row, decree);
    return this.ports.commitChosen(key, endingDecree(isSkipped ? this.#emptyDelta(key, NO_ITEM) : delta, decree), level, context);
  }

  /** Returns a removal that supersedes nothing. */
  #emptyDelta(key: RowKey, item: string): Delta {
    const { rows, minter, hlc, clock, hasVote } = this.ports;
    const header = rows.latestHeader(key);
    if (header.isDamaged || !hasVote(key)) throw notSynced(key);
    return { item, dot: minter.mint(key, header.context), hlc: hlc.next(clock.wallMs()), supersedes: [], version: null };
  }
}

/** Once a ballot may have begun, no failure shows that the write has no effect. */
function asUncertain(cause: unknown): never {
  rethrowViolation(cause);
  if (!(cause instanceof TriptychError) || cause.applied === 'unknown') throw cause;
  throw new TriptychError(
    'STORE_WRITE_UNCERTAIN',
    `the conditional write may still take effect: ${cause.message}`,
    {},
    { cause },
  );
}
