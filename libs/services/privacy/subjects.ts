/**
 * Names the data that an erasure or an export covers. The *subject* is `USER` or `@GROUP` for all lists of that owner, followed by
 * `/LIST` for only one. No id contains `@` or `/`. Erasure records keep the subject in their field `user`.
 *
 * A set and a map can be stored under the same name. `/LIST` covers both, and `/TABLE.LIST` only one. Earlier releases ignore the
 * second form, and their sweeps leave it open, so it is recorded only where the first would be ambiguous.
 */
import { declaredListOf, listRowPrefix, ownerOfRow, type RowKey, sharedListOf, sharedRowName } from '@app/contracts';

/** Identifies the rows of one list. A built-in list is named after its table. */
export interface StoredList {
  readonly table: string;
  /** The name in the rows' keys, which a renamed list keeps. */
  readonly name: string;
  readonly isShared: boolean;
}

export interface Owner {
  readonly id: string;
  readonly isGroup: boolean;
}

export const subjectOf = ({ id, isGroup }: Owner, list?: string): string =>
  `${isGroup ? '@' : ''}${id}${list === undefined ? '' : `/${list}`}`;

export function partsOfSubject(subject: string): Owner & { readonly list: string | undefined } {
  const [owner = '', list] = subject.split('/');
  return { id: owner.replace(/^@/, ''), isGroup: owner.startsWith('@'), list };
}

export const qualifiedNameOf = ({ table, name }: StoredList): string => `${table}.${name}`;

/** Returns the shortest name that distinguishes a list from the others of its owner, in a subject or an export. */
export function distinctNameOf(list: StoredList, all: readonly StoredList[]): string {
  const hasTwin = all.some(
    ({ table, name, isShared }) => name === list.name && isShared === list.isShared && table !== list.table,
  );
  return hasTwin ? qualifiedNameOf(list) : list.name;
}

/** Returns the subjects whose erasure covers this one, from its owner to the subject itself. */
export const coveringSubjects = (subject: string): string[] => [
  ...new Set([subject.split('/')[0]!, subject.replace(/\/.*\./, '/'), subject]),
];

/** Returns null for a row that is not a list, such as one of the catalog. */
export function partsOfRow(key: RowKey): { readonly owner: Owner; readonly list: StoredList } | null {
  const shared = sharedListOf(key);
  const id = shared?.group ?? ownerOfRow(key);
  if (id === null) return null;
  const name = (shared ?? declaredListOf(key))?.list ?? key.table;
  return { owner: { id, isGroup: shared !== null }, list: { table: key.table, name, isShared: shared !== null } };
}

export function subjectOfRow(key: RowKey): string | null {
  const found = partsOfRow(key);
  if (found === null) return null;
  const isBuiltIn = key.row === found.owner.id;
  return subjectOf(found.owner, isBuiltIn ? found.list.name : qualifiedNameOf(found.list));
}

export const isRowOfSubject = (key: RowKey, subject: string): boolean =>
  coveringSubjects(subjectOfRow(key) ?? '').includes(subject);

/** Returns the key of an owner's row in a declared list. */
export const declaredRow = ({ table, name, isShared }: StoredList, owner: string): RowKey => ({
  table,
  row: isShared ? sharedRowName(owner, name) : listRowPrefix(owner) + name,
});
