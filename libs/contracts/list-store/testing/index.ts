/** The ListStore contract suite and an in-memory ListStore, for use in the tests of other packages. */
export { countingSessionMemory } from './counting-session-memory.js';
export { listStoreContract, type ListStoreHarnessOptions } from './list-store-contract.js';
export { ListStoreDriver, type ListStoreHarness } from './list-store-driver.js';
export { MemoryListStore } from './memory-list-store.js';
export { MemoryRows } from './memory-rows.js';
export { objectIn, setOf, updateOf, upsertOf } from './field-operations.js';
