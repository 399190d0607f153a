/**
 * Attributes are the fields by which a list can be filtered. A value with attributes consists of the byte 1 followed by a JSON
 * object. The object's string members are the attributes.
 *
 * Storing the attributes in a separate map would double the size of a small item. There is no index per attribute, because it
 * would slow down every write, and a list of a few hundred items is quick to scan.
 */
const FORM = 1;

export type Attributes = Readonly<Record<string, unknown>>;

/** Returns no attributes for a value in any other format. Such an item matches no filter, but remains in the list. */
export function attributesOf(value: Uint8Array): Attributes {
  if (value[0] !== FORM) return NONE;
  try {
    const parsed: unknown = JSON.parse(Buffer.from(value.buffer, value.byteOffset + 1, value.byteLength - 1).toString());
    return typeof parsed === 'object' && parsed !== null ? (parsed as Attributes) : NONE;
  } catch {
    return NONE;
  }
}

export function matches(value: Uint8Array, where: Readonly<Record<string, string>>): boolean {
  const attributes = attributesOf(value);
  return Object.entries(where).every(([name, wanted]) => Object.hasOwn(attributes, name) && attributes[name] === wanted);
}

const NONE: Attributes = {};
