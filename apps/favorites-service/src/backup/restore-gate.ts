import { Inject, Injectable } from '@nestjs/common';
import { CLUSTER_AGENT, type ClusterAgent, isRestorePending, RESTORE_PENDING } from '@app/cluster-agent';
import { SHARED_TABLE, TriptychError } from '@app/contracts';
import { StoreNode } from '@app/store';
import { STORE_NODE_OPTIONS, type StoreNodeOptions } from '../store-node-options.js';

/**
 * Rejects requests for lists while a restore is awaited or running. Gateways reject them too, but a gateway may be cut off from the
 * cluster state, and an application that embeds `TriptychModule` has no copy of it.
 */
@Injectable()
export class RestoreGate {
  constructor(
    @Inject(STORE_NODE_OPTIONS) { configuration }: StoreNodeOptions,
    @Inject(CLUSTER_AGENT.store) agent: ClusterAgent | null,
    node: StoreNode,
  ) {
    if (agent === null) return;
    const { state } = agent;
    // A default loses to the result of a restore, so the variable can stay set afterwards.
    if (configuration.awaitsRestore === true && state.get('restore') === undefined)
      state.setDefault('restore', { state: 'awaited' });
    node.rejectClients((table) =>
      isRestorePending(state) && table !== SHARED_TABLE ? new TriptychError('STORE_NOT_SYNCED', RESTORE_PENDING) : null,
    );
  }
}
