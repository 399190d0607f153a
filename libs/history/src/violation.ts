export interface Violation {
  readonly rule: Rule;
  readonly what: string;
  readonly operations: readonly string[];
}

export type Rule =
  // The two main guarantees, and quorum reads
  | 'add-lost'
  | 'removed-came-back'
  | 'read-went-back'
  // Abandoned writes
  | 'late-write'
  // Erasures
  | 'erased-came-back'
  // All reads
  | 'from-nowhere'
  | 'shown-twice'
  // Sessions with a token
  | 'own-write-unseen'
  | 'session-went-back'
  // Retries with a token
  | 'retry-undid-removal'
  // Items that hold a value
  | 'overwritten-came-back'
  | 'not-a-register'
  // Moves, and adds with a placement
  | 'position-ignored'
  // Updates of fields
  | 'update-lost'
  | 'update-torn'
  | 'older-update-won'
  | 'field-outlived-item'
  // Lists accessed only at LINEARIZABLE
  | 'not-linearizable'
  // Indexes of owners
  | 'owner-missed'
  | 'index-differs'
  // The consistency that responses claim
  | 'false-claim'
  // After recovery
  | 'order-differs'
  | 'replicas-differ'
  | 'context-grew'
  | 'no-progress'
  | 'leak'
  // The run itself
  | 'broken-invariant';
