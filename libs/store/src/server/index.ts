export { DRAIN_GRACE_MS, startNode, type ClusterMember, type RunningNode, type StartNodeOptions } from './start-node.js';
