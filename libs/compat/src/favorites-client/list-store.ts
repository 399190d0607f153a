import type { ListStore as AnyListStore } from '@app/list-store';
import type { ReplicatedListStore } from '@app/store-client';

/** The port as it was when there was one engine: its replies always say which replicas answered. */
export type ListStore = Pick<ReplicatedListStore, keyof AnyListStore>;
