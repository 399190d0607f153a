import { CLUSTER_AGENT, type StoreAgent } from '@app/cluster-agent';
import { workerChannel } from '@app/runtime';
import { RUNNING_NODE, StoreTransport } from '@app/store/module';
import type { RunningNode } from '@app/store/server';
import { Inject, Injectable } from '@nestjs/common';
import { STORE_NODE_OPTIONS, type StoreNodeOptions } from '../store-node-options.js';
import { SelfJoin } from './self-join.js';

/**
 * Passes the current addresses of the peers from the agent to the node, and adds the node to the members if it was invited. Does
 * nothing if the node has no agent.
 */
@Injectable()
export class MembershipService {
  readonly #join: SelfJoin | undefined;

  constructor(
    @Inject(STORE_NODE_OPTIONS) { configuration }: StoreNodeOptions,
    @Inject(RUNNING_NODE) running: RunningNode,
    @Inject(CLUSTER_AGENT.store) agent: StoreAgent | null,
    transport: StoreTransport,
  ) {
    if (agent === null) return;
    const updateAddresses = (): void => running.setAddresses(agent.storeAddresses());
    updateAddresses();
    const subscription = agent.state.changes$.subscribe(updateAddresses);
    const join = (this.#join = new SelfJoin(agent, configuration.region, configuration.members, workerChannel()?.count));
    transport.onListening(() => subscription.add(join.start()));
    transport.onDraining(() => subscription.unsubscribe());
  }

  /** Why this node could not add itself to the members, or null. */
  get joinFailure(): string | null {
    return this.#join?.failure ?? null;
  }
}
