export {
  DRAIN_GRACE_MS,
  isFatal,
  type ClusterMember,
  type CreatedNode,
  type RunningNode,
  type StartNodeOptions,
} from './create-node.js';
export { startNode } from './start-node.js';
