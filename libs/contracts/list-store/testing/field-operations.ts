/** Builds and reads values that have fields. */
import type { Item, Operation } from '@app/contracts';

type Update = Extract<Operation, { kind: 'update' }>;

const encoded = (value: object): Uint8Array => new TextEncoder().encode(`\u0001${JSON.stringify(value)}`);

export const setOf = (value: object): Operation => ({ kind: 'add', value: Buffer.from(encoded(value)) });

/** A field that is undefined is deleted. */
export const updateOf = (fields: object): Update => ({
  kind: 'update',
  fields: Object.entries(fields).map(([name, value]) => ({ name, json: JSON.stringify(value) ?? null })),
});

export const upsertOf = (fields: object, defaults: object): Update => ({ ...updateOf(fields), defaults: encoded(defaults) });

export const objectIn = (item: Item | null): unknown => item && JSON.parse(Buffer.from(item.value).toString('utf8', 1));
