/** Finds the output schema of a custom route in the application's OpenAPI description. */
import type { OwnRoute } from '../load/action.js';
import { type OutputSchema, validatorOf } from '../load/route-response.js';
import type { Description } from './rest-api.js';
import type { Schema } from './sample-value.js';

/**
 * Returns undefined if the route has no schema that the drill can use.
 * @param prefix the path of the gateway's URL, which an application's own description includes
 */
export function outputSchemaOf(
  { method, path }: OwnRoute,
  { paths, components }: Description,
  { prefix, envelope }: { readonly prefix: string; readonly envelope: string | undefined },
): OutputSchema | undefined {
  const own = path.split('?')[0]!;
  const [template] = Object.keys(paths)
    .filter((one) => paths[one]![method.toLowerCase()] !== undefined && (fits(one, own) || fits(one, prefix + own)))
    .sort((a, b) => a.split('{').length - b.split('{').length);
  const responses = Object.entries(paths[template ?? '']?.[method.toLowerCase()]?.responses ?? {}).filter(([status]) =>
    status.startsWith('2'),
  );
  const [status, response] = responses.find(([, { content }]) => content?.['application/json']?.schema) ?? [];
  if (response === undefined) return undefined;
  const $defs: Record<string, object> = {};
  const schema = loosened(response.content!['application/json']!.schema!, components?.schemas ?? {}, $defs);
  if (Object.keys(schema).length === 0) return undefined;
  const otherStatuses = responses.flatMap(([other]) => (other === status ? [] : Number(other)));
  const output = { schema: { ...schema, $defs }, otherStatuses, envelope };
  try {
    validatorOf(output);
    return output;
  } catch {
    return undefined;
  }
}

function fits(template: string, path: string): boolean {
  const [wanted, given] = [template, path].map((one) => one.split('/').filter((segment) => segment !== '')) as [
    string[],
    string[],
  ];
  return wanted.length === given.length && wanted.every((segment, at) => segment.startsWith('{') || segment === given[at]);
}

const KEPT = new Set(['type', 'enum', 'required', 'minItems', 'maxItems', 'minLength', 'maxLength', 'minimum', 'maximum']);

/**
 * Converts OpenAPI 3.0 to JSON Schema, without the rules that a right response can break. A gateway does not remove unknown fields
 * from a response, and the description loses the flags of a pattern and the options of a format.
 * @param definitions receives the named schemas that are used
 */
function loosened(schema: Schema, named: Readonly<Record<string, Schema>>, definitions: Record<string, object>): object {
  const inner = (other: Schema): object => loosened(other, named, definitions);
  const { $ref, nullable, properties, additionalProperties, items, allOf, anyOf = schema.oneOf } = schema;
  if (nullable) return { anyOf: [inner({ ...schema, nullable: false }), { type: 'null' }] };
  if ($ref !== undefined) {
    const name = $ref.split('/').at(-1)!;
    if (!Object.hasOwn(definitions, name)) {
      // The schema may refer to itself.
      definitions[name] = {};
      definitions[name] = inner(named[name] ?? {});
    }
    return { $ref: `#/$defs/${name}` };
  }
  return {
    ...Object.fromEntries(Object.entries(schema).filter(([keyword]) => KEPT.has(keyword))),
    ...(properties && { properties: Object.fromEntries(Object.entries(properties).map(([name, one]) => [name, inner(one)])) }),
    ...(typeof additionalProperties === 'object' && { additionalProperties: inner(additionalProperties) }),
    ...(items && { items: inner(items) }),
    ...(allOf && { allOf: allOf.map(inner) }),
    ...(anyOf && { anyOf: anyOf.map(inner) }),
  };
}
