/** Renders docs/reference/rest-api.md from the OpenAPI description that a gateway serves. */
import { anchorOf } from '../doc-links.js';
import { type Described, fieldRows, row, type Schema, typeOf } from './openapi-schemas.js';

interface Parameter extends Described {
  readonly name: string;
  readonly in: string;
  readonly required?: boolean;
  readonly schema: Schema;
}

interface Body extends Described {
  readonly required?: boolean;
  readonly headers?: Readonly<Record<string, Described>>;
  readonly content?: Readonly<Record<string, { readonly schema: Schema }>>;
}

interface Operation extends Described {
  readonly summary: string;
  readonly tags: readonly string[];
  readonly parameters: readonly Parameter[];
  readonly requestBody?: Body;
  readonly responses: Readonly<Record<string, Body>>;
}

export interface OpenApi {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
}

/** `name` is the method and the path. */
type Route = Operation & { readonly name: string };

const INTRODUCTION = `# REST API reference

<!-- Generated from the gateway's OpenAPI description by \`npm run docs\`. Do not edit. -->

This page lists the routes of the built-in gateway. To learn how to use them, read the [guide](../use/api.md). A running gateway serves the
same description, including any routes that you have added, at \`/docs\` for browsers and at \`/docs/json\` in OpenAPI 3.0.

If [access control](../operate/access-control.md) is on, send an access token as \`Authorization: Bearer TOKEN\`. The health routes need
no token. An \`id\` has 1 to 128 letters, digits or the characters \`.\`, \`_\`, \`~\` and \`-\`, and cannot be \`.\` or \`..\`.
`;

export function restApiPage({ paths, components }: OpenApi): string {
  const routes = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]): Route => ({ ...operation, name: `${method.toUpperCase()} ${path}` })),
  );
  const groups = [...Map.groupBy(routes, ({ tags }) => tags[0]!)];
  return [
    INTRODUCTION,
    '## Routes\n',
    table(
      ['Route', 'Description'],
      groups.flatMap(([, group]) => group.map(({ name, summary }) => row(`[\`${name}\`](#${anchorOf(name)})`, `${summary}.`))),
    ),
    table(['Path parameter', 'Type', 'Description'], pathRows(routes)),
    ...groups.flatMap(([tag, group]) => [`## ${tag[0]!.toUpperCase()}${tag.slice(1)} routes\n`, ...group.map(routeText)]),
    '## Request headers\n',
    table(['Header', 'Description'], headerRows(routes.flatMap(requestHeadersOf))),
    '## Response headers\n',
    table(['Header', 'Description'], headerRows(routes.flatMap(responseHeadersOf))),
    '## Error responses\n',
    'The body of an error is a [`Problem`](#problem). [Errors](errors.md) explains each code, and whether you can retry.\n',
    table(['Status', 'Codes'], errorRows(routes)),
    '## Schemas\n',
    'A field whose name ends in `?` is optional.\n',
    ...Object.entries(components.schemas)
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, schema]) => schemaText(name, schema)),
  ].join('\n');
}

const table = (columns: readonly string[], rows: readonly string[]): string =>
  `${[row(...columns), `|${'---|'.repeat(columns.length)}`, ...rows].join('\n')}\n`;
const isError = (status: string): boolean => Number(status) >= 400;
const isHeader = (parameter: Parameter): boolean => parameter.in === 'header';
const quoted = (names: readonly string[]): string => names.map((name) => `\`${name}\``).join(', ');

function pathRows(routes: readonly Route[]): string[] {
  const inPath = routes.flatMap(({ parameters }) => parameters.filter((parameter) => parameter.in === 'path'));
  return [...new Set(inPath.map(({ name, schema, description }) => row(`\`${name}\``, typeOf(schema), description)))];
}

function routeText({ name, summary, description, parameters, requestBody, responses }: Route): string {
  const query = parameters
    .filter((parameter) => parameter.in === 'query')
    .map((one) => row(`\`${one.name}\`${one.required ? ' (required)' : ''}`, typeOf(one.schema), one.description));
  const successes = Object.entries(responses).filter(([status]) => !isError(status));
  const facts = [
    `[Headers](#request-headers): ${quoted(parameters.filter(isHeader).map((header) => header.name))}`,
    ...(requestBody ? [`${requestBody.required ? 'Body' : 'Optional body'}: ${contentOf(requestBody)}`] : []),
    ...successes.map(([status, response]) => `Response ${status}: ${responseText(response)}`),
    `[Errors](#error-responses): ${Object.keys(responses).filter(isError).join(', ')}`,
  ];
  return [
    `### \`${name}\`\n`,
    `${[`${summary}.`, description].filter(Boolean).join(' ')}\n`,
    ...(query.length > 0 ? [table(['Query parameter', 'Type', 'Description'], query)] : []),
    facts.map((fact) => `- ${fact}\n`).join(''),
  ].join('\n');
}

const contentOf = ({ content = {} }: Body): string =>
  Object.entries(content)
    .map(([type, { schema }]) => (type === 'application/json' ? typeOf(schema) : `\`${type}\` of ${typeOf(schema)}`))
    .join(', ');

function responseText(response: Body): string {
  const content = contentOf(response) || 'no body';
  return ['Success.', 'Done.'].includes(response.description!) ? content : `${content}. ${response.description}`;
}

/** A header on one route. `scope` is the method for a request header, and the status for a response header. */
interface HeaderUse extends Described {
  readonly name: string;
  readonly route: string;
  readonly scope: string;
}

const requestHeadersOf = ({ name: route, parameters }: Route): HeaderUse[] =>
  parameters.filter(isHeader).map((header) => ({ ...header, route, scope: route.split(' ')[0]! }));

const responseHeadersOf = ({ name: route, responses }: Route): HeaderUse[] =>
  Object.entries(responses).flatMap(([scope, { headers = {} }]) =>
    Object.entries(headers).map(([name, header]) => ({ ...header, name, route, scope })),
  );

/** One row for each meaning of a header. If there are several, the narrow ones say where they apply. */
function headerRows(uses: readonly HeaderUse[]): string[] {
  return [...Map.groupBy(uses, ({ name }) => name)]
    .toSorted(([a], [b]) => a.localeCompare(b, 'en'))
    .flatMap(([name, ofName]) => {
      const meanings = [...Map.groupBy(ofName, ({ description }) => description)];
      return meanings.map(([description, same]) => {
        const routes = [...new Set(same.map(({ route }) => route))];
        const scopes = [...new Set(same.map(({ scope }) => scope))];
        const where = routes.length === 1 ? routes : scopes.length <= 3 ? scopes : [];
        return row(`\`${name}\``, meanings.length > 1 && where.length > 0 ? `(${where.join(', ')}) ${description}` : description);
      });
    });
}

function errorRows(routes: readonly Route[]): string[] {
  const errors = routes.flatMap(({ responses }) => Object.entries(responses).filter(([status]) => isError(status)));
  const rows = errors.map(([status, { description }]) => row(status, description!.replace(/\b[A-Z][A-Z_]{5,}\b/g, '`$&`')));
  return [...new Set(rows)].toSorted();
}

function schemaText(name: string, schema: Schema): string {
  const rows = fieldRows(schema);
  const shape = schema.type === 'object' ? 'An object without fields.\n' : `${typeOf(schema)}\n`;
  return [
    `### \`${name}\`\n`,
    ...(schema.description === undefined ? [] : [`${schema.description}\n`]),
    rows.length > 0 ? table(['Field', 'Type', 'Description'], rows) : shape,
  ].join('\n');
}
