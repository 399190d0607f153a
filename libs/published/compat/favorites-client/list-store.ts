import type { ListStore as AnyListStore } from '@app/list-store';
import type { ReplicatedListStore } from '@app/store-client';

/** The original single-engine port, whose responses always list the replicas that responded. */
export type ListStore = Pick<ReplicatedListStore, Exclude<keyof AnyListStore, 'writeAll' | 'clear'>>;
