/** The list whose guarantees a drill checks: the favorites, or a declared list. The drill calls all items "films". */
import { payloadOf } from '@app/client/core';

export interface DeclaredList {
  readonly name: string;
  readonly kind: 'set' | 'map';
  /** The JSON body of an add. */
  readonly body: string;
  /** Set if the gateways cannot move its items. */
  readonly isFixed?: true;
  /** If the list is updatable, two values for each field that the drill changes. */
  readonly fields?: Readonly<Record<string, readonly unknown[]>>;
}

/** Undefined means the favorites. */
export type CheckedList = DeclaredList | undefined;

export const nameOf = (list: Pick<DeclaredList, 'name'> | undefined): string => list?.name ?? 'favorites';

export const listPath = (list: Pick<DeclaredList, 'name'> | undefined, user: string): string =>
  `/v1/users/${user}/${nameOf(list)}`;

/** Parses the response of a built-in route, without the envelope that an application may have added. */
export function payloadIn<T>(text: string): T {
  const body: unknown = JSON.parse(text);
  return (payloadOf(body) ?? body) as T;
}

const FILM_ID = /"filmId":"([^"]+)"/g;

/**
 * Returns the ids of a page in order. For favorites it uses a regular expression, because parsing the JSON would cost the generator
 * too much CPU. The values of a declared list could contain anything that such an expression matches.
 */
export const filmsIn = (body: string, list: CheckedList): string[] =>
  list === undefined
    ? Array.from(body.matchAll(FILM_ID), ([, film]) => film!)
    : payloadIn<{ items: { itemId: string }[] }>(body).items.map(({ itemId }) => itemId);
