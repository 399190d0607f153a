export { MemoryRow } from './memory-row.js';
export { codeOf } from './code-of.js';
export { SimDisk } from './sim-disk.js';
export { GOOD_LINK, type LinkQuality, type SimMessage } from './sim-network.js';
export { addOf, answerOf, asOlderRelease, favorites, type Pending } from './operations.js';
export { testCluster, TestCluster, type OperationOptions } from './test-cluster.js';
export type { TestClusterOptions } from './test-machines.js';
export { INLINE_ROW_BYTES } from '../core/row/inline-items.js';
export { NOTHING_KNOWN } from '../core/row/causal-map.js';
