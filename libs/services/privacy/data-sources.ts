/**
 * Records that applications keep personal data outside the store, so that nothing claims to have exported or erased it all. A source's
 * id is `APPLICATION/NAME`, because two teams may choose the same name.
 */
import { map, type Observable } from 'rxjs';
import { USER_DATA_SOURCES } from '@app/contracts';
import { type ListStore, readList } from '@app/list-store';
import type { NextContext } from './read-row.js';

const partOf = (text: string): string => text.replaceAll(/[^\w-]/g, '_').slice(0, 60);
const keyOf = (id: string) => ({ ...USER_DATA_SOURCES, item: id.replace('/', '~'), level: 'QUORUM' }) as const;

/** Returns the id of a source that an application registers. A name with a slash is the id of another application's source. */
export function sourceId(application: string, name: string): string {
  const slash = name.indexOf('/');
  return (slash < 0 ? [application, name] : [name.slice(0, slash), name.slice(slash + 1)]).map(partOf).join('/');
}

/** Fails with the errors of a write. */
export const recordSource = (store: Pick<ListStore, 'write'>, id: string, context: NextContext): Observable<unknown> =>
  store.write({ ...keyOf(id), operation: { kind: 'add', value: new Uint8Array(0) } }, context());

export const forgetSource = (store: Pick<ListStore, 'write'>, id: string, context: NextContext): Observable<unknown> =>
  store.write({ ...keyOf(id), operation: { kind: 'remove' } }, context());

/** Emits the ids. */
export const readSources = (store: Pick<ListStore, 'list'>, context: NextContext): Observable<string[]> =>
  readList(store, USER_DATA_SOURCES, context).pipe(map((items) => items.map(({ item }) => item.replace('~', '/'))));
