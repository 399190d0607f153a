import { ABANDONED_WRITE_MUTANTS } from './abandoned-write-mutants.js';
import { AGED_ROW_MUTANTS } from './aged-row-mutants.js';
import { BACKUP_MUTANTS } from './backup-mutants.js';
import { BATCH_MUTANTS } from './batch-mutants.js';
import { CASSANDRA_MUTANTS } from './cassandra-mutants.js';
import { CACHE_MUTANTS } from './cache-mutants.js';
import { CONDITION_MUTANTS } from './condition-mutants.js';
import { CONTROL_PLANE_MUTANTS } from './control-plane-mutants.js';
import { COORDINATION_MUTANTS } from './coordination-mutants.js';
import { DNS_MUTANTS } from './dns-mutants.js';
import { ERASURE_MUTANTS } from './erasure-mutants.js';
import { FIELD_MUTANTS } from './field-mutants.js';
import { FOLLOWER_MUTANTS } from './follower-mutants.js';
import { LATE_WRITE_MUTANTS } from './late-write-mutants.js';
import { LEVEL_MUTANTS } from './level-mutants.js';
import { MEMBERSHIP_MUTANTS } from './membership-mutants.js';
import { LIMIT_MUTANTS } from './limit-mutants.js';
import { LINK_MUTANTS } from './link-mutants.js';
import type { Mutant } from './mutant.js';
import { OWNER_MUTANTS } from './owner-mutants.js';
import { PEER_MUTANTS } from './peer-mutants.js';
import { PULL_MUTANTS } from './pull-mutants.js';
import { REPAIR_MUTANTS } from './repair-mutants.js';
import { RECOVERY_MUTANTS } from './recovery-mutants.js';
import { RETRY_MUTANTS } from './retry-mutants.js';
import { ROW_MUTANTS } from './row-mutants.js';
import { SCRUB_MUTANTS } from './scrub-mutants.js';
import { SHIPPING_MUTANTS } from './shipping-mutants.js';
import { STORAGE_MUTANTS } from './storage-mutants.js';
import { STREAM_MUTANTS } from './stream-mutants.js';
import { SUMMARY_MUTANTS } from './summary-mutants.js';
import { SYNC_MUTANTS } from './sync-mutants.js';
import { TOKEN_MUTANTS } from './token-mutants.js';
import { WAIT_MUTANTS } from './wait-mutants.js';
import { WALK_MUTANTS } from './walk-mutants.js';
import { WATCH_MUTANTS } from './watch-mutants.js';
import { WORKER_MUTANTS } from './worker-mutants.js';
import { CONTAINMENT_MUTANTS } from './containment-mutants.js';

export const MUTANTS: readonly Mutant[] = [
  ...ROW_MUTANTS,
  ...STORAGE_MUTANTS,
  ...RECOVERY_MUTANTS,
  ...COORDINATION_MUTANTS,
  ...LATE_WRITE_MUTANTS,
  ...REPAIR_MUTANTS,
  ...LEVEL_MUTANTS,
  ...PEER_MUTANTS,
  ...MEMBERSHIP_MUTANTS,
  ...WORKER_MUTANTS,
  ...LINK_MUTANTS,
  ...PULL_MUTANTS,
  ...SYNC_MUTANTS,
  ...STREAM_MUTANTS,
  ...SCRUB_MUTANTS,
  ...SUMMARY_MUTANTS,
  ...WATCH_MUTANTS,
  ...SHIPPING_MUTANTS,
  ...TOKEN_MUTANTS,
  ...AGED_ROW_MUTANTS,
  ...RETRY_MUTANTS,
  ...BACKUP_MUTANTS,
  ...ERASURE_MUTANTS,
  ...LIMIT_MUTANTS,
  ...BATCH_MUTANTS,
  ...CASSANDRA_MUTANTS,
  ...CACHE_MUTANTS,
  ...DNS_MUTANTS,
  ...ABANDONED_WRITE_MUTANTS,
  ...CONTROL_PLANE_MUTANTS,
  ...FIELD_MUTANTS,
  ...FOLLOWER_MUTANTS,
  ...WAIT_MUTANTS,
  ...WALK_MUTANTS,
  ...CONTAINMENT_MUTANTS,
  ...CONDITION_MUTANTS,
  ...OWNER_MUTANTS,
];
