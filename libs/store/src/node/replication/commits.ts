/** COMMIT, the second call of a write (coordinator.ts): replicates prepared deltas, and tracks the writes that are in flight. */
import {
  assert,
  type Achieved,
  type CallContext,
  type CommitAllReply,
  type CommitAllRequest,
  type CommitReply,
  type CommitRequest,
  type ConsistencyLevel,
  type NodeId,
  type RowKey,
} from '@app/contracts';
import { InFlightMap } from '@app/time';
import { seenAfterWrite, type SeenRow } from '../../core/causality/seen-row.js';
import { replicasRequired } from '../../core/quorum/consistency-level.js';
import type { ShippedWrite } from '../../core/regions/shipment.js';
import { deltaAddsData } from '../../core/row/adds-data.js';
import { hasFields, isCreation, type Delta } from '../../core/row/delta.js';
import { namesOf } from '../../core/row/row-names.js';
import type { ClientCall } from './client-call.js';
import {
  achievedBy,
  type CoordinatorPorts,
  isQuorum,
  placementOf,
  replyOf,
  requireUpdates,
  sparesOf,
} from './coordinator-ports.js';
import { QuorumWrite, type WritePlan } from './quorum-write.js';
import { refuseLevel, resolveWrite } from './resolved-request.js';
import { rowId } from '../rows/row-records.js';
import { hintRejected } from '../store-error.js';
import { mayBeSloppy } from './sloppy-quorum.js';
import { checkSuperseded, decodeRequestDelta } from '../input/client-state.js';
import { check, isRowKey } from '../input/fields.js';

export class Commits {
  readonly #writes = new InFlightMap<string, QuorumWrite[]>();

  constructor(private readonly ports: CoordinatorPorts) {}

  /** Sends a prepared delta to all replicas. Cancelling the call only stops the wait; the write continues. */
  commit(request: CommitRequest, context: CallContext, call: ClientCall<CommitReply>): void {
    const resolved = resolveWrite(request, this.ports);
    const { schema, level } = resolved;
    const seen = this.ports.sessions().beforeCommit(resolved);
    const delta = decodeRequestDelta(request.delta, request);
    checkSuperseded([delta], request, this.ports.rows);
    this.ports.checkWritable(request);
    // At ANY, one durable copy anywhere is enough, so a node that is not a replica stores the write as hints.
    if (level === 'ANY' && this.ports.view.placementOf(request) === null) return this.#storeHints(call, request, delta, seen);
    this.#replicate(
      call,
      namesOf(request),
      [delta],
      level,
      mayBeSloppy(schema, level) ? sparesOf(this.ports, request) : null,
      context,
      (achieved, isOnQuorum) => replyOf({ achieved, seen: seenAfterWrite(seen, delta, isOnQuorum, this.ports.hlc.last) }),
    );
  }

  commitAll(request: CommitAllRequest, context: CallContext, call: ClientCall<CommitAllReply>): void {
    const { level } = resolveWrite(request, this.ports);
    refuseLevel(level === 'ANY', 'ANY is not supported for batch adds');
    const deltas = request.deltas.map((bytes) => decodeRequestDelta(bytes, request));
    checkSuperseded(deltas, request, this.ports.rows);
    this.ports.checkWritable(request);
    this.#replicate(
      call,
      namesOf(request),
      deltas,
      level,
      null,
      context,
      (achieved) => ({ achieved }),
      context.priority === 'background' ? 'import' : 'client',
    );
  }

  /** Commits a write that another region has shipped. */
  commitShipped({ key, deltas }: ShippedWrite, context: CallContext, call: ClientCall<null>): void {
    check(isRowKey(key) && deltas.length > 0, 'a shipped write must have a row name and a delta');
    this.ports.checkWritable(key);
    this.#replicate(call, namesOf(key), deltas, 'QUORUM', null, context, () => null, 'region');
  }

  /** Commits the delta that has won a decree (conditional-writes.ts). */
  commitChosen(key: RowKey, delta: Delta, level: ConsistencyLevel, context: CallContext, call: ClientCall<Achieved>): void {
    this.ports.checkWritable(key);
    this.#replicate(call, namesOf(key), [delta], level, null, context, (achieved) => achieved, 'chosen');
  }

  #replicate<T>(
    call: ClientCall<T>,
    key: RowKey,
    deltas: readonly Delta[],
    level: ConsistencyLevel,
    spares: readonly NodeId[] | null,
    context: CallContext,
    reply: (achieved: Achieved, isOnQuorum: boolean) => T,
    origin: 'client' | 'chosen' | 'import' | 'region' = 'client',
  ): void {
    if (deltas.some(hasFields)) requireUpdates(this.ports, key.table, deltas.some(isCreation));
    const placement = placementOf(this.ports, key);
    // A chosen delta was admitted before its ballot, and holds up its lane until it is stored.
    if (origin !== 'chosen') this.ports.admission.checkRoom(key, level, deltas.some(deltaAddsData));
    const shipping = this.ports.shipping();
    const isShipped = origin !== 'region' && shipping.needsShipping(key, deltas);
    const { hlc, clock } = this.ports;
    for (const delta of deltas) hlc.observe(delta.hlc, clock.wallMs());
    const id = rowId(key);
    const required = replicasRequired(level, this.ports.view.replicationFactor);
    const writes = this.#writes.get(id) ?? [];
    const plan: WritePlan = {
      key,
      deltas,
      placement,
      required,
      spares,
      // Only client writes can be abandoned, and relaying a slow import would only slow it down further.
      isTracked: origin === 'client' || origin === 'chosen',
      onTaken: isShipped ? () => shipping.ship(key, deltas) : undefined,
    };
    const write = new QuorumWrite(this.ports, plan, context, (settled) => {
      const index = writes.indexOf(write);
      assert(index >= 0, 'a write is tracked until it ends, so that damage can fail it (F9)');
      writes.splice(index, 1);
      if (writes.length === 0) this.#writes.delete(id);
      call.effect = 'complete';
      if ('error' in settled) return call.fail(settled.error);
      call.attempt(() => {
        const { replicas, isSloppy: sloppy } = settled;
        const result = reply(achievedBy(this.ports, level, replicas, { sloppy }), isQuorum(this.ports, required) && !sloppy);
        if (level !== 'EACH_QUORUM') return call.answer(result);
        this.ports.everyRegion().commit(call, key, deltas, context, () => call.answer(result));
      });
    });
    call.effect = 'changing';
    if (writes.push(write) === 1) this.#writes.set(id, writes);
    write.start();
  }

  #storeHints(call: ClientCall<CommitReply>, request: CommitRequest, delta: Delta, seen: SeenRow): void {
    if (hasFields(delta)) requireUpdates(this.ports, request.table, isCreation(delta));
    this.ports.admission.checkRoom(request, 'ANY', deltaAddsData(delta));
    const owners = this.ports.view.replicasOf(request);
    let [left, keptCount] = [owners.length, 0];
    call.effect = 'changing';
    for (const owner of owners) {
      this.ports.storeAsStandIn(owner, request, delta, request.delta, (isKept) => {
        assert(left > 0, 'each hint of a write at ANY is settled once');
        if (isKept) keptCount++;
        if (--left > 0) return;
        if (keptCount === 0) return call.fail(hintRejected());
        const after = seenAfterWrite(seen, delta, false, this.ports.hlc.last);
        call.answer(replyOf({ achieved: achievedBy(this.ports, 'ANY', [], { sloppy: true }), seen: after }));
      });
    }
  }

  /**
   * Stops counting the local copy towards the quorum of any in-flight write to the damaged row. Also switches to a fresh actor.
   */
  rowDamaged(key: RowKey): void {
    this.ports.minter.renewActor();
    for (const write of [...(this.#writes.get(rowId(key)) ?? [])]) write.ownCopyDamaged();
  }
}
