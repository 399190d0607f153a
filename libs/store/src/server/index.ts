export { DRAIN_GRACE_MS, type ClusterMember, type RunningNode, type StartNodeOptions } from './create-node.js';
export { startNode } from './start-node.js';
