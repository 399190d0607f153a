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

/** Returns undefined if the text is not JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

export interface Item {
  readonly id: string;
  /** The value of a favorite is the device that added it. */
  readonly value: unknown;
}

const FAVORITE = /"filmId":"([^"]+)"(?:[^{}]*\{[^{}]*?"device":(?:"([^"]*)"|(null)))?/g;

/**
 * Returns the items of a page in order, or null if the body is not a page. For favorites it uses a regular expression, because parsing
 * the JSON would cost the generator too much CPU. The values of a declared list could contain anything that such an expression matches.
 */
export function itemsIn(body: string, list: Pick<DeclaredList, 'name'> | undefined): Item[] | null {
  if (list === undefined) {
    if (!body.includes('"items":')) return null;
    return Array.from(body.matchAll(FAVORITE), ([, id, device, none]) => ({
      id: id!,
      value: none === undefined ? device : null,
    }));
  }
  const { items } = Object(payloadOf(parseJson(body))) as { items?: { itemId?: string; filmId?: string; value?: unknown }[] };
  return Array.isArray(items) ? items.map(({ itemId, filmId, value }) => ({ id: (itemId ?? filmId)!, value })) : null;
}
