/** What gateways do while lists move from one store to another. All of them follow the same plan, each as soon as it hears of it. */
import type { BehaviorSubject } from 'rxjs';
import type { ListStore } from '@app/list-store';

/** The store that the lists were in before the migration, or the other one. */
export type Side = 'old' | 'new';

export interface MigrationPlan {
  /** The store whose answers devices get, and that lists are copied from. It changes only while nothing is copied and writes are held. */
  readonly serving: Side;
  /** A write is acknowledged only once both stores have it. */
  readonly writesBoth: boolean;
  /**
   * New writes wait. So none is under way while some gateways serve from one store and some from the other: devices could see it in one and,
   * a moment later, not in the other.
   */
  readonly holdsWrites: boolean;
  /** Shares of users, 0 to 1, whose writes and reads are repeated at the other store, after the device has its answer. */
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

/** Both stores, and how to tell what comes from which: devices bring back what either has given them. */
export interface MigrationSide {
  readonly engine: 'triptych' | 'cassandra';
  readonly store: ListStore;
  /** Of `seen` and `delta`. */
  readonly made: (bytes: Uint8Array) => boolean;
  readonly madePosition: (position: string) => boolean;
}

export interface MigrationPorts {
  readonly sides: Readonly<Record<Side, MigrationSide>>;
  readonly plan: BehaviorSubject<MigrationPlan>;
}

export const otherSide = (side: Side): Side => (side === 'old' ? 'new' : 'old');
