/** The fields of a value that consists of the byte 1 and a JSON object. Every engine that supports updates merges them this way. */
import { TriptychError } from './errors.js';
import type { FieldChange } from './store-messages.js';

/** Maximum size of a declared list's value as JSON, in bytes. A retry token holds up to three values, and an event a whole list. */
export const LIST_VALUE_MAX_BYTES = 1024;

const VERSION = 1;

/** Returns the value with the fields changed, in order. A value in any other format counts as an empty object. Never throws. */
export function withFields(value: Uint8Array, fields: readonly FieldChange[]): Uint8Array {
  const members = membersOf(value);
  for (const { name, json } of fields) {
    if (json === null) members.delete(name);
    else members.set(name, json);
  }
  const texts = Array.from(members, ([name, json]) => `${JSON.stringify(name)}:${json}`);
  return new TextEncoder().encode(`${String.fromCharCode(VERSION)}{${texts.join()}}`);
}

/** Returns the fields of a value, in its own order. Never throws. */
export const fieldsOfValue = (value: Uint8Array): FieldChange[] =>
  Array.from(membersOf(value), ([name, json]) => ({ name, json }));

function membersOf(value: Uint8Array): Map<string, string> {
  try {
    const parsed: unknown = JSON.parse(new TextDecoder().decode(value.subarray(1)));
    const isObject = value[0] === VERSION && typeof parsed === 'object' && parsed !== null && !Array.isArray(parsed);
    return new Map(isObject ? Object.entries(parsed).map(([name, member]) => [name, JSON.stringify(member)]) : []);
  } catch {
    return new Map();
  }
}

/**
 * Checks an update of a value. Concurrent updates can together exceed the size limit, so only growth is rejected.
 * @throws TriptychError REQUEST_INVALID, STORE_VALUE_TOO_LARGE
 */
export function checkUpdate(value: Uint8Array, fields: readonly FieldChange[]): void {
  if (fields.length === 0 || new Set(fields.map(({ name }) => name)).size < fields.length || !fields.every(isJsonField))
    throw new TriptychError('REQUEST_INVALID', 'an update must name one or more distinct fields, with values in JSON');
  const size = withFields(value, fields).length - 1;
  if (size <= Math.max(LIST_VALUE_MAX_BYTES, value.length - 1)) return;
  const message = `the updated value would have ${size} bytes as JSON, but the limit is ${LIST_VALUE_MAX_BYTES}`;
  throw new TriptychError('STORE_VALUE_TOO_LARGE', message, { max: LIST_VALUE_MAX_BYTES });
}

export function isJsonField({ name, json }: FieldChange): boolean {
  try {
    JSON.parse(json ?? 'null');
    return name.isWellFormed() && (json === null || json.isWellFormed());
  } catch {
    return false;
  }
}
