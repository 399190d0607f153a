import { Inject, Injectable } from '@nestjs/common';
import { CLUSTER_AGENT, isRestorePending, RESTORE_PENDING, type StoreAgent } from '@app/cluster-agent';
import { SYSTEM_TABLE, TriptychError } from '@app/contracts';
import { StoreNode } from '@app/store';
import { STORE_NODE_OPTIONS, type StoreNodeOptions } from '../store-node-options.js';

/**
 * Rejects requests for lists while a restore is awaited or running. Gateways also reject these requests, but that is not enough:
 * a gateway may have an outdated copy of the cluster state, and an application that embeds `TriptychModule` has no copy at all.
 *
 * Also tells the node once an operator has accepted the loss of its store (restore-routes.ts).
 */
@Injectable()
export class RestoreGate {
  constructor(
    @Inject(STORE_NODE_OPTIONS) { configuration }: StoreNodeOptions,
    @Inject(CLUSTER_AGENT.store) agent: StoreAgent | null,
    node: StoreNode,
  ) {
    if (agent === null) return;
    const { state } = agent;
    // The state that a restore writes overrides this default, so TRIPTYCH_AWAIT_RESTORE can remain set after the restore.
    if (configuration.awaitsRestore === true && state.get('restore') === undefined)
      state.setDefault('restore', { state: 'awaited' });
    const acceptLoss = (): void => {
      if (state.get('accepted-loss')?.includes(node.stats().witness.directory.id) === true) node.acceptLoss();
    };
    acceptLoss();
    state.changes$.subscribe(acceptLoss);
    node.rejectClients((table) =>
      isRestorePending(state) && table !== SYSTEM_TABLE
        ? new TriptychError('STORE_NOT_SYNCED', RESTORE_PENDING, {}, { reasonCode: 'restore-pending' })
        : null,
    );
  }
}
