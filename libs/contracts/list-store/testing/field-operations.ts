/** Builds and reads values that have fields. */
import type { Item, Operation } from '@app/contracts';

export const setOf = (value: object): Operation => ({ kind: 'add', value: Buffer.from(`\u0001${JSON.stringify(value)}`) });

/** A field that is undefined is deleted. */
export const updateOf = (fields: object): Operation => ({
  kind: 'update',
  fields: Object.entries(fields).map(([name, value]) => ({ name, json: JSON.stringify(value) ?? null })),
});

export const objectIn = (item: Item | null): unknown => item && JSON.parse(Buffer.from(item.value).toString('utf8', 1));
