/** Records that applications keep personal data outside the store, so that a command does not claim to have exported or erased it all. */
import { map, type Observable } from 'rxjs';
import { USER_DATA_SOURCES } from '@app/contracts';
import { type ListStore, readList } from '@app/list-store';
import type { NextContext } from './read-row.js';

const itemOf = (name: string): string => name.replaceAll(/[^\w~-]/g, '_').slice(0, 100) || '_';

/** Fails with the errors of a write. */
export const recordSource = (store: Pick<ListStore, 'write'>, name: string, context: NextContext): Observable<unknown> =>
  store.write(
    { ...USER_DATA_SOURCES, item: itemOf(name), operation: { kind: 'add', value: new Uint8Array(0) }, level: 'QUORUM' },
    context(),
  );

export const forgetSource = (store: Pick<ListStore, 'write'>, name: string, context: NextContext): Observable<unknown> =>
  store.write({ ...USER_DATA_SOURCES, item: itemOf(name), operation: { kind: 'remove' }, level: 'QUORUM' }, context());

export const readSources = (store: Pick<ListStore, 'list'>, context: NextContext): Observable<string[]> =>
  readList(store, USER_DATA_SOURCES, context).pipe(map((items) => items.map(({ item }) => item)));
