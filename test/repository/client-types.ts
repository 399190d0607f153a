/**
 * Generates the device client's types from the gateway's OpenAPI description, which is derived from the request validation
 * schemas.
 */

interface Schema {
  readonly $ref?: string;
  readonly allOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly enum?: readonly (string | boolean | null)[];
  readonly type?: string;
  readonly nullable?: boolean;
  readonly description?: string;
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
  readonly required?: readonly string[];
  readonly minProperties?: number;
}

export interface Description {
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
}

/** Event schemas are omitted, because the client converts events to its own update types. */
const OF_EVENTS = /^(?:\w+Event|WholeList|(?:Placed|Changed|Removed)Favorite)$/;
const LINE_MAX = 140;
const HEAD = `/**
 * The data of the REST API. Generated from the gateway's schemas: \`npx vitest run test/repository/client-types -u\` writes this file.
 */`;

/** @throws Error if a schema cannot be expressed as a type */
export function clientTypes({ components: { schemas } }: Description): string {
  const { Problem, Health, ...data } = schemas;
  const codes = (Problem?.properties?.['code'] as { 'x-extensible-enum'?: string[] } | undefined)?.['x-extensible-enum'];
  if (codes === undefined || Health === undefined) throw new Error('the description has no error codes');
  const names = Object.keys(data).filter((name) => !OF_EVENTS.test(name));
  const types = names
    .sort()
    .map((name) => `${comment(data[name]!.description ?? '', '')}export interface ${name} ${typeOf(data[name]!, '')}\n`);
  const union = codes.map((code) => `\n  | '${code}'`).join('');
  return [HEAD, ...types, `/** docs/reference/errors.md describes each of them. */\nexport type ErrorCode =${union};\n`].join(
    '\n',
  );
}

function typeOf(schema: Schema, indent: string): string {
  const type = notNull(schema, indent);
  return schema.nullable === true && type !== 'null' ? `${type} | null` : type;
}

function notNull(schema: Schema, indent: string): string {
  const { $ref, allOf, anyOf, enum: values, type, items, properties, additionalProperties, required = [] } = schema;
  if ($ref !== undefined) return $ref.split('/').at(-1)!;
  if (allOf?.length === 1) return typeOf(allOf[0]!, indent);
  if (anyOf !== undefined) return anyOf.map((each) => typeOf(each, indent)).join(' | ');
  if (values !== undefined) return values.map((value) => (typeof value === 'string' ? `'${value}'` : String(value))).join(' | ');
  if (type === 'array' && items !== undefined) {
    const item = typeOf(items, indent);
    return `readonly ${/ \| /.test(item) && !item.startsWith('{') ? `(${item})` : item}[]`;
  }
  if (type === 'object' && properties !== undefined) {
    const inner = `${indent}  `;
    const fields = Object.entries(properties).map(([name, property]) => ({
      text: `readonly ${name}${required.includes(name) || schema.minProperties === Object.keys(properties).length ? '' : '?'}: ${typeOf(property, inner)}`,
      description: property.description,
    }));
    if (fields.length === 1 && !fields[0]!.description) return `{ ${fields[0]!.text} }`;
    const lines = fields.map(({ text, description = '' }) => `${comment(description, inner)}${inner}${text};\n`);
    return `{\n${lines.join('')}${indent}}`;
  }
  if (type === 'object')
    return `Readonly<Record<string, ${typeof additionalProperties === 'object' ? typeOf(additionalProperties, indent) : 'unknown'}>>`;
  if (type === undefined) return 'unknown';
  if (type === 'integer' || type === 'number') return 'number';
  if (type === 'string' || type === 'boolean') return type;
  throw new Error(`no type for ${JSON.stringify({ type, properties })}`);
}

function comment(text: string, indent: string): string {
  if (text === '') return '';
  if (indent.length + text.length + '/**  */'.length <= LINE_MAX) return `${indent}/** ${text} */\n`;
  const lines = [''];
  for (const word of text.split(' ')) {
    const line = lines.at(-1)!;
    if (indent.length + ' * '.length + line.length + 1 + word.length > LINE_MAX) lines.push(word);
    else lines[lines.length - 1] = line === '' ? word : `${line} ${word}`;
  }
  return `${indent}/**\n${lines.map((line) => `${indent} * ${line}\n`).join('')}${indent} */\n`;
}
