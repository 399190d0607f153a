import { Inject, Injectable, Optional } from '@nestjs/common';
import { CLUSTER_AGENT, type ClusterAgent, isRestorePending, RESTORE_PENDING } from '@app/cluster-agent';
import { TriptychError } from '@app/contracts';
import { AccessControl } from '../access/access-control.js';
import { Drain } from '../http/drain.js';
import { Listener } from '../http/listener.js';
import { listObstacleOf } from '../lists/list-identity.js';
import { StoreConnection } from '../store/store-connection.js';
import { ReadinessChecks } from './readiness-checks.js';

@Injectable()
export class Readiness {
  readonly #steps: { readonly isOver: boolean }[] = [];
  #hasBeenReady = false;
  /** @internal Set until a new process without access control knows that it may serve. */
  unconfirmedAccess: TriptychError | null = null;

  constructor(
    private readonly access: AccessControl,
    private readonly connection: StoreConnection,
    private readonly drain: Drain,
    @Optional() @Inject(CLUSTER_AGENT.gateway) private readonly agent?: ClusterAgent | null,
    @Optional() @Inject(ReadinessChecks) private readonly checks?: ReadinessChecks,
    @Optional() @Inject(Listener) private readonly listener?: Listener,
  ) {}

  /** Returns an error while the cluster waits for a restore, and otherwise null. */
  pendingRestore(): TriptychError | null {
    if (!this.agent || !isRestorePending(this.agent.state)) return null;
    // The reason code is also in the details, because the REST API omits `reasonCode` and `triptych start` reads it from
    // /health/ready.
    const reason = { reasonCode: 'restore-pending' } as const;
    return new TriptychError('GATEWAY_STARTING', RESTORE_PENDING, reason, reason);
  }

  /** Returns an error once the cluster has revoked this process. Its store calls would fail as if the nodes were down. */
  revocation(): TriptychError | null {
    if (!this.agent?.isRemoved) return null;
    return new TriptychError('WIRE_HANDSHAKE_REFUSED', 'the cluster has revoked the credential of this process', {
      reason: 'revoked',
    });
  }

  /** Returns the reason why requests cannot be served, such as missing signing keys or no reachable quorum, or null. */
  unavailableReason(): TriptychError | null {
    return (
      this.pendingRestore() ??
      this.revocation() ??
      this.access.unavailableReason() ??
      this.connection.obstacle() ??
      this.unconfirmedAccess
    );
  }

  get isWarm(): boolean {
    return this.#steps.every(({ isOver }) => isOver);
  }

  /** Delays readiness until a step of the start, such as the warm-up, is over. */
  waitFor(step: { readonly isOver: boolean }): void {
    this.#steps.push(step);
  }

  /**
   * Returns why the gateway is not ready, or null. Readiness fails as soon as a shutdown is announced, so that load balancers
   * stop sending requests.
   */
  notReadyReason(): TriptychError | null {
    const reason = this.#reasonWith(this.unavailableReason() ?? this.listener?.unavailableReason() ?? null);
    this.#hasBeenReady ||= reason === null;
    return reason;
  }

  /**
   * Like `notReadyReason`, but a gateway that has lost its quorum passes while it can serve reads at `one`. So does one at its
   * connection limit, because its clients would fill the other pods until the Service had no endpoint.
   */
  podNotReadyReason(): TriptychError | null {
    const reason = this.notReadyReason();
    const canRead = this.#hasBeenReady && reason?.code === 'STORE_QUORUM_UNAVAILABLE' && Number(reason.details['alive']) > 0;
    return canRead || reason?.code === 'GATEWAY_OVERLOADED' ? this.#reasonWith(null) : reason;
  }

  #reasonWith(unavailable: TriptychError | null): TriptychError | null {
    if (this.drain.announced) return new TriptychError('STORE_DRAINING', 'this gateway is shutting down');
    return (
      unavailable ??
      listObstacleOf(this.connection) ??
      (this.isWarm ? (this.checks?.obstacle() ?? null) : new TriptychError('GATEWAY_STARTING', 'this gateway is warming up'))
    );
  }
}
