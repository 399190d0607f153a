/**
 * Runs the read behind a client request: in this region, and first in other regions if its level or its session needs them.
 *
 * A token cannot list a long context (abridged-context.ts). If only this replica were known to have it, the session's next read might
 * need all replicas. A read below a quorum therefore first tries to confirm a long context with a quorum, once for each state (F19).
 */
import { TriptychError, type CallContext, type ConsistencyLevel, type RowKey } from '@app/contracts';
import { TokenBucket } from '@app/time';
import { Fingerprint, isLong } from '../../core/causality/abridged-context.js';
import type { CausalContext } from '../../core/causality/causal-context.js';
import type { SeenRow } from '../../core/causality/seen-row.js';
import { replicasRequired, votesToRead } from '../../core/quorum/consistency-level.js';
import type { RowHeader } from '../../core/row/row-header.js';
import type { RowPlacement } from '../membership/cluster-view.js';
import type { ClientCall } from './client-call.js';
import { type CoordinatorPorts, isQuorum, placementOf } from './coordinator-ports.js';
import { QuorumRead, type QuorumAnswer } from './quorum-read.js';
import type { ResolvedRequest } from './resolved-request.js';
import { checkStaleCopy } from './stale-copy-check.js';

/** More than the longest delay of a hedge, and less than the time after which a client falls back. */
const CONFIRM_WITHIN_MS = 140;

export class Reads {
  readonly #confirmed = new WeakSet<RowHeader>();

  constructor(private readonly ports: CoordinatorPorts) {}

  /**
   * Passes the result to `use`, or fails `call`. Cancelling the call cancels the read.
   * @param readValue reads the wanted part of the local row
   */
  read<T>(
    call: ClientCall<unknown>,
    key: RowKey,
    resolved: ResolvedRequest,
    level: ConsistencyLevel,
    context: CallContext,
    readValue: () => T,
    use: (answer: QuorumAnswer<T>) => void,
  ): void {
    if (resolved.everyRegion) {
      placementOf(this.ports, key);
      const readHere = (then: typeof use) =>
        this.read(call, key, { ...resolved, everyRegion: false }, level, context, readValue, then);
      return this.ports.everyRegion().read(call, key, level === 'ALL' ? 'ALL' : 'QUORUM', context, readHere, use);
    }
    const sessions = this.ports.sessions();
    if (!sessions.mayFetch(key, resolved)) {
      const { seen } = resolved;
      if (level === 'QUORUM' && seen.forgotten !== 'anywhere')
        return this.#readInRegion(call, key, seen, level, context, readValue, use);
      return this.#readRecognizing(call, key, resolved, level, context, readValue, use);
    }
    sessions.read(
      call,
      key,
      resolved,
      context,
      (seen, then) => this.#readInRegion(call, key, seen, level, context, readValue, then),
      use,
    );
  }

  /** Recognizes the session's fingerprint, and confirms a state that the token may have to abridge. */
  #readRecognizing<T>(
    call: ClientCall<unknown>,
    key: RowKey,
    { seen: sent, isBasis }: ResolvedRequest,
    level: ConsistencyLevel,
    context: CallContext,
    readValue: () => T,
    use: (answer: QuorumAnswer<T>) => void,
  ): void {
    const { rows, view, clock } = this.ports;
    const placement = placementOf(this.ports, key);
    const header = rows.header(key);
    const fingerprint = Fingerprint.of(sent);
    if (fingerprint === null && !isLong(header.context))
      return this.#readInRegion(call, key, sent, level, context, readValue, use);
    const known = fingerprint?.recognize(header.context, () => rows.recentDeltas(key));
    const isOnQuorum = sent.isOnQuorum && sent.forgotten !== 'anywhere';
    const seen: SeenRow = known ? { ...sent, context: known.union(fingerprint!.listed), isOnQuorum, forgotten: 'nothing' } : sent;
    const isConfirmed = (row: RowHeader): boolean =>
      this.#confirmed.has(row) || (seen.isOnQuorum && row.context.equals(seen.context));
    const readAtLevel = (): void =>
      this.#readInRegion(call, key, seen, level, context, readValue, (answer) =>
        use(isConfirmed(answer.row) ? { ...answer, isOnQuorum: true } : answer),
      );
    const copies = view.replicationFactor;
    const votes = replicasRequired('QUORUM', copies);
    const isBelowQuorum = !isQuorum(this.ports, votesToRead(level, copies, seen));
    if (!isBelowQuorum || isBasis || isConfirmed(header) || !header.context.covers(seen.context)) return readAtLevel();
    const { detector, inReadOrder } = this.ports;
    const others = inReadOrder(key, placement.others).filter(
      (node) => !detector.isDown(node) && !detector.isSilent(node, placement.others),
    );
    if (others.length + 1 < votes) return readAtLevel();
    const nowMs = clock.monotonicMs();
    const briefly = { ...context, deadlineMs: nowMs + Math.min(CONFIRM_WITHIN_MS, (context.deadlineMs - nowMs) / 2) };
    const demand = { votes, copies, seen: seen.context, isLinearizable: false };
    // The loss of a zone uses up the node's budget for hedges, which is when a token most needs its confirmation.
    const ports = { ...this.ports, hedgeBudget: new TokenBucket({ perRequest: 1, burst: 1 }) };
    const read = new QuorumRead<T>(ports, key, { ...placement, others }, demand, briefly, readValue, (settled) =>
      call.attempt(() => {
        if ('error' in settled) return readAtLevel();
        this.#confirmed.add(settled.answer.row);
        use(settled.answer);
      }),
    );
    call.onCancel(() => read.cancel());
    read.start();
  }

  #readInRegion<T>(
    call: ClientCall<unknown>,
    key: RowKey,
    seen: SeenRow,
    level: ConsistencyLevel,
    context: CallContext,
    readValue: () => T,
    use: (answer: QuorumAnswer<T>) => void,
  ): void {
    const {
      view: { replicationFactor: copies },
      inReadOrder,
    } = this.ports;
    const placement = placementOf(this.ports, key);
    const others = inReadOrder(key, placement.others);
    const asked = others === placement.others ? placement : { ...placement, others };
    const fingerprint = seen.forgotten === 'nothing' ? null : Fingerprint.of(seen);
    const demand = {
      // A quorum may recognize the fingerprint, so the other replicas are asked only if it does not.
      votes: votesToRead(level, copies, fingerprint === null ? seen : { ...seen, forgotten: 'on-quorum' }),
      copies,
      seen: fingerprint?.listed ?? seen.context,
      lacksAbridged: fingerprint === null ? undefined : this.#lacks(key, seen, fingerprint),
      isLinearizable: level === 'LINEARIZABLE',
    };
    const read = new QuorumRead<T>(this.ports, key, asked, demand, context, readValue, (settled) => {
      if ('error' in settled) return call.fail(this.#errorForClient(settled.error));
      call.attempt(() => use(settled.answer));
    });
    if (level === 'SESSION' && this.ports.admission.missesWrites && demand.votes === 1)
      return this.#readUnlessStale(call, key, placement, context, read);
    call.onCancel(() => read.cancel());
    read.start();
  }

  /** A repair that cannot be stored says nothing about other rows, but STORE_FAILED would count against the client's circuit. */
  #errorForClient(error: TriptychError): TriptychError {
    const { self, admission } = this.ports;
    if (error.code !== 'STORE_FAILED' || !admission.isReadOnly) return error;
    const message = `the disk of ${self} is full or has failed, so the row cannot be repaired`;
    return new TriptychError('STORE_READ_ONLY', message, { node: self }, { cause: error });
  }

  /** A quorum has what was on a quorum, unless a restore or lost disks have removed it. Anything else must be recognized. */
  #lacks(key: RowKey, { forgotten }: SeenRow, fingerprint: Fingerprint): (context: CausalContext) => boolean {
    if (forgotten === 'on-quorum') return (context) => fingerprint.exceeds(context);
    return (context) => fingerprint.recognize(context, () => this.ports.rows.recentDeltas(key)) === null;
  }

  /** On a node that misses writes, fails a SESSION read if the other replicas have newer data, so that the client uses one of them. */
  #readUnlessStale<T>(
    call: ClientCall<unknown>,
    key: RowKey,
    placement: RowPlacement,
    context: CallContext,
    read: QuorumRead<T>,
  ): void {
    const { self, view } = this.ports;
    const cancelCheck = checkStaleCopy(
      this.ports,
      key,
      placement,
      replicasRequired('QUORUM', view.replicationFactor),
      context,
      (isStale) => {
        if (isStale && !this.ports.admission.isReadOnly) call.fail(this.ports.admission.behindError());
        else if (isStale)
          call.fail(
            new TriptychError('STORE_READ_ONLY', `the disk of ${self} is full or has failed, and the row has changed since`, {
              node: self,
            }),
          );
        else read.start();
      },
    );
    call.onCancel(() => {
      cancelCheck();
      read.cancel();
    });
  }
}
