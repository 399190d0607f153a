/** `@app/store/nest`, which also exported the node's entry point. New code should import the two modules below. */
export { StoreModule } from '@app/store/module';
export { type ClusterMember, DRAIN_GRACE_MS, type RunningNode, startNode, type StartNodeOptions } from '@app/store/server';
