/** The plan tells gateways how to route requests during a migration. Each gateway applies a change as soon as it receives it. */
import type { BehaviorSubject } from 'rxjs';
import type { ListStore } from '@app/list-store';

/** `old` is the store that held the lists before the migration. */
export type Side = 'old' | 'new';

export interface MigrationPlan {
  /** The store that serves devices and is the source of copies. It changes only while writes are held and no copy is running. */
  readonly serving: Side;
  /** Dual writes: a write is acknowledged only once both stores have it. */
  readonly writesBoth: boolean;
  /**
   * Whether new writes must wait. No write may be in flight while gateways disagree about which store is serving. Otherwise a
   * device could see the write in one store and then miss it in the other.
   */
  readonly holdsWrites: boolean;
  /**
   * The fraction of users (0 to 1) whose writes are repeated on the other store after the response has been sent. `shadowReads`
   * is the same for reads.
   */
  readonly shadowWrites: number;
  readonly shadowReads: number;
}

/** Only the old store is used, as before the migration. */
export const NOT_MIGRATING: MigrationPlan = {
  serving: 'old',
  writesBoth: false,
  holdsWrites: false,
  shadowWrites: 0,
  shadowReads: 0,
};

/**
 * One of the two stores. Devices may send back opaque data from either store, so each side must be able to recognize its own
 * data.
 */
export interface MigrationSide {
  readonly engine: 'triptych' | 'cassandra';
  readonly store: ListStore;
  /** Returns whether this store produced the `seen` or `delta` bytes. */
  readonly made: (bytes: Uint8Array) => boolean;
  readonly madePosition: (position: string) => boolean;
}

export interface MigrationPorts {
  readonly sides: Readonly<Record<Side, MigrationSide>>;
  readonly plan: BehaviorSubject<MigrationPlan>;
}

export const otherSide = (side: Side): Side => (side === 'old' ? 'new' : 'old');
