import type { ListStore } from '@app/list-store';

/** The stores that may hold users' data. */
export interface UserStores {
  /** The store through which devices read and write. */
  readonly store: ListStore;
  /** Present during a migration. The store that is not serving may hold a copy of the lists in every phase. */
  readonly migration?: { readonly sides: Readonly<Record<'old' | 'new', { readonly store: ListStore }>> } | null | undefined;
}

/** Returns each engine's own store, whose writes bypass the plan of a migration. */
export const enginesOf = ({ store, migration }: UserStores): ListStore[] =>
  migration ? [migration.sides.old.store, migration.sides.new.store] : [store];
