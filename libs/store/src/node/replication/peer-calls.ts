/**
 * Sends all of this node's peer requests. Each request carries the node's clock and epoch, and each reply is reported to the
 * latency tracker and the failure detector. A row request is served only in the sender's epoch (cluster-members.ts).
 */
import { Subscription, type Observer } from 'rxjs';
import type { CallContext, ErrorCode, NodeId, RowKey, TriptychError } from '@app/contracts';
import type { Clock } from '@app/time';
import type { HybridLogicalClock } from '../../core/causality/hybrid-logical-clock.js';
import type {
  PeerMessage,
  PeerReply,
  PeerRequest,
  PeerRequestBody,
  PeerTransport,
  RowRequestBody,
} from '../../ports/transport.js';
import type { SendToPeer, SettleReply } from '../ask-peer.js';
import type { ClusterMembers } from '../membership/cluster-members.js';
import type { ClusterView } from '../membership/cluster-view.js';
import type { FailureDetector } from '../membership/failure-detector.js';
import type { LatencyTracker, TimedRequest } from './latency-tracker.js';
import { asStoreError } from '../store-error.js';

export interface PeerCallsPorts {
  readonly view: Pick<ClusterView, 'peers'>;
  readonly transport: PeerTransport;
  readonly clock: Clock;
  readonly hlc: HybridLogicalClock;
  readonly latencies: Pick<LatencyTracker, 'requestSent'>;
  /**
   * `detector` and `fence` are functions because those components depend on this object's methods, and so are constructed later.
   */
  readonly detector: () => Pick<FailureDetector, 'requestSent' | 'replyReceived' | 'connectionFailed'>;
  readonly fence: () => Pick<ClusterMembers, 'reconcile' | 'mark'>;
}

type Kind = PeerRequestBody['kind'];

const FENCED: ReadonlySet<Kind> = new Set<Kind>([
  'rounds',
  'apply',
  'keep',
  'hints',
  'digest',
  'pull',
  'push',
  'decree',
  'tree',
  'leaves',
  'slots',
  'stream',
]);
const CONNECTION_FAILURES: ReadonlySet<ErrorCode> = new Set([
  'WIRE_UNREACHABLE',
  'WIRE_CONNECTION_LOST',
  'WIRE_HANDSHAKE_REFUSED',
]);

export const isFenced = ({ kind }: { readonly kind: Kind }): boolean => FENCED.has(kind);

export class PeerCalls {
  readonly #counts: Record<Kind, number> = {
    apply: 0,
    keep: 0,
    hints: 0,
    digest: 0,
    pull: 0,
    push: 0,
    decree: 0,
    tree: 0,
    leaves: 0,
    ping: 0,
    slots: 0,
    stream: 0,
    witness: 0,
    gossip: 0,
    learn: 0,
    promise: 0,
    accept: 0,
    progress: 0,
    rounds: 0,
  };

  constructor(private readonly ports: PeerCallsPorts) {}

  counts(): Readonly<Record<Kind, number>> {
    return { ...this.#counts };
  }

  readonly ask = (to: NodeId, key: RowKey, body: RowRequestBody, context: CallContext, settle: SettleReply): Subscription =>
    this.#start(to, requestAbout(key, body, this.ports.hlc.last, this.ports.fence().mark), context, settle, 'first');

  /** Sends a request. If the peer is in an older epoch, sends this node's epoch to the peer and retries the request. */
  readonly send = (to: NodeId, message: PeerMessage, context: CallContext, settle: SettleReply): Subscription =>
    this.#start(to, this.#stamped(message), context, settle, isFenced(message) ? 'first' : null);

  /** Sends a request without resolving epoch mismatches. Used by the fence itself and for requests that need no fence. */
  readonly sendUnfenced = (to: NodeId, message: PeerMessage, context: CallContext, settle: SettleReply): Subscription =>
    this.#start(to, this.#stamped(message), context, settle, null);

  readonly #sendAgain: SendToPeer = (to, message, context, settle) =>
    this.#start(to, this.#stamped(message), context, settle, 'again');

  #stamped(message: PeerMessage): PeerRequest {
    return { ...message, hlc: this.ports.hlc.last, epoch: this.ports.fence().mark };
  }

  #start(
    to: NodeId,
    request: PeerRequest,
    context: CallContext,
    settle: SettleReply,
    fenced: FencedAttempt | null,
  ): Subscription {
    const { transport, latencies, detector } = this.ports;
    this.#counts[request.kind]++;
    const timing = request.kind === 'digest' ? latencies.requestSent(to) : null;
    detector().requestSent(to);
    return transport
      .call(to, request, context)
      .subscribe(new PeerCall(this.ports, to, request, context, settle, timing, fenced, this.#sendAgain));
  }
}

/** Builds a row request. The two hot-path requests use object literals so that each keeps a single V8 object shape. */
function requestAbout({ table, row }: RowKey, body: RowRequestBody, hlc: number, epoch: number): PeerRequest {
  if (body.kind === 'apply') return { hlc, epoch, table, row, kind: 'apply', delta: body.delta, tracking: body.tracking };
  return body.kind === 'digest' ? { hlc, epoch, table, row, kind: 'digest' } : { ...body, table, row, hlc, epoch };
}

type FencedAttempt = 'first' | 'again';

/**
 * One request to a peer. After an epoch mismatch, the call stays open until the epochs are reconciled and any retry has ended.
 */
class PeerCall extends Subscription implements Observer<PeerReply> {
  #hasFailed = false;

  constructor(
    private readonly ports: PeerCallsPorts,
    private readonly to: NodeId,
    private readonly request: PeerRequest,
    private readonly context: CallContext,
    private readonly settle: SettleReply,
    private readonly timing: TimedRequest | null,
    private readonly fenced: FencedAttempt | null,
    private readonly sendAgain: SendToPeer,
  ) {
    super();
  }

  override unsubscribe(): void {
    if (this.closed) return;
    super.unsubscribe();
    this.timing?.unanswered();
  }

  next(reply: PeerReply): void {
    if (this.closed || this.#hasFailed) return;
    const { view, clock, hlc, detector } = this.ports;
    hlc.observePeer(this.to, view.peers, reply.hlc, clock.wallMs());
    this.timing?.answered();
    detector().replyReceived(this.to);
    this.#report(reply);
  }

  complete(): void {
    if (!this.#hasFailed) this.unsubscribe();
  }

  error(thrown: unknown): void {
    if (this.closed || this.#hasFailed) return;
    this.#hasFailed = true;
    const {
      ports: { detector, fence },
      to,
      timing,
    } = this;
    const error = asStoreError(thrown);
    if (CONNECTION_FAILURES.has(error.code)) {
      timing?.dropped();
      detector().connectionFailed(to);
    } else if (!error.code.startsWith('WIRE_')) {
      timing?.answered();
      detector().replyReceived(to);
    }
    const end: SettleReply = (reply, failure) => {
      this.#report(reply, failure);
      this.unsubscribe();
    };
    if (this.fenced === null || error.code !== 'STORE_EPOCH_OLD') return end(null, error);
    fence().reconcile(to, Number(error.details['epoch']), this.fenced === 'first', (isTaught) => {
      if (this.closed) return;
      if (isTaught) this.add(this.sendAgain(to, this.request, this.context, end));
      else end(null, error);
    });
  }

  /**
   * An exception from `settle` is a local bug. It is rethrown later so that it ends the process instead of looking like a
   * connection failure.
   */
  #report(reply: PeerReply | null, error?: TriptychError): void {
    try {
      this.settle(reply, error);
    } catch (thrown) {
      this.ports.clock.after(0, () => {
        throw thrown;
      });
    }
  }
}
