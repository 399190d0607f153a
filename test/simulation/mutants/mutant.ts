/**
 * A planted bug (mutant) breaks one rule of the store and names a test file that must fail as a result. This proves that a test
 * protects the rule.
 */
export interface Mutant {
  readonly name: string;
  /**
   * The rule that the bug breaks, prefixed with its id or chapter letter from libs/store/SPEC.md or docs/internals/row-model.md.
   */
  readonly breaks: string;
  readonly file: string;
  /** Text that occurs exactly once in the file. */
  readonly find: string;
  readonly replace: string;
  /** The test file that must fail. */
  readonly foundBy: string;
  /** Part of a title in that file. Only the matching tests run, which saves time in a large file. */
  readonly test?: string;
}

/** What seeds.ts looks for: a violation of `rule`, or of any rule, in the first `seeds` seeds. */
export interface SeedSearch {
  readonly rule?: string;
  readonly seeds?: number;
}

declare module 'vitest' {
  export interface ProvidedContext {
    seedSearch: SeedSearch;
  }
}

/** Simulates seeds until one has a violation. */
export const SEEDS = 'test/simulation/mutants/seeds.ts';
/** A bug has survived if none of this many seeds finds it. Simulating them takes about a minute. */
export const SEEDS_AT_MOST = 100;

export const MAP = 'libs/store/src/core/row/causal-map.ts';
export const MAP_SPEC = 'libs/store/src/core/row/causal-map.spec.ts';
export const HEADER = 'libs/store/src/core/row/row-header.ts';
export const ROWS = 'libs/store/src/node/rows/row-store.ts';
export const ROW_DRAFTS = 'libs/store/src/node/rows/row-drafts.ts';
export const ROW_RECORDS = 'libs/store/src/node/rows/row-records.ts';
export const ROW_BATCH = 'libs/store/src/node/rows/row-batch.ts';
export const ROWS_SPEC = 'libs/store/src/node/rows/row-store.spec.ts';
export const COORDINATOR = 'libs/store/src/node/replication/coordinator.ts';
export const COMMITS = 'libs/store/src/node/replication/commits.ts';
export const COORDINATOR_SPEC = 'libs/store/src/node/replication/coordinator.spec.ts';
export const PREPARATION = 'libs/store/src/node/replication/delta-preparation.ts';
export const HANDOFF = 'libs/store/src/node/replication/hinted-handoff.ts';
export const HANDOFF_SPEC = 'libs/store/src/node/replication/hinted-handoff.spec.ts';
export const TREE_SPEC = 'libs/store/src/node/repair/row-tree.spec.ts';
export const ANTI_ENTROPY_SPEC = 'libs/store/src/node/repair/anti-entropy.spec.ts';
export const LOG = 'libs/store/src/node/storage/commit-log.ts';
export const LOG_SPEC = 'libs/store/src/node/storage/commit-log.spec.ts';
export const ENGINE_SPEC = 'libs/store/src/node/storage/log-engine.spec.ts';
export const WRITE = 'libs/store/src/node/replication/quorum-write.ts';
export const REPAIR = 'libs/store/src/node/repair/read-repair.ts';
export const REBUILD = 'libs/store/src/node/repair/row-rebuild.ts';
