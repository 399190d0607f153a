/** Runs the read behind a client request: in this region, and first in other regions if its level or its session needs them. */
import { TriptychError, type CallContext, type ConsistencyLevel, type RowKey } from '@app/contracts';
import type { SeenRow } from '../../core/causality/seen-row.js';
import { replicasRequired, votesToRead } from '../../core/quorum/consistency-level.js';
import type { RowPlacement } from '../membership/cluster-view.js';
import type { ClientCall } from './client-call.js';
import { type CoordinatorPorts, placementOf } from './coordinator-ports.js';
import { QuorumRead, type QuorumAnswer } from './quorum-read.js';
import type { ResolvedRequest } from './resolved-request.js';
import { checkStaleCopy } from './stale-copy-check.js';

export class Reads {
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
    if (!sessions.mayFetch(key, resolved)) return this.#readInRegion(call, key, resolved.seen, level, context, readValue, use);
    sessions.read(
      call,
      key,
      resolved,
      context,
      (seen, then) => this.#readInRegion(call, key, seen, level, context, readValue, then),
      use,
    );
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
    const demand = {
      votes: votesToRead(level, copies, seen),
      copies,
      seen: seen.context,
      isLinearizable: level === 'LINEARIZABLE',
    };
    const read = new QuorumRead<T>(this.ports, key, asked, demand, context, readValue, (settled) => {
      if ('error' in settled) return call.fail(settled.error);
      call.attempt(() => use(settled.answer));
    });
    if (level === 'SESSION' && this.ports.admission.missesWrites && demand.votes === 1)
      return this.#readUnlessStale(call, key, placement, context, read);
    call.onCancel(() => read.cancel());
    read.start();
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
