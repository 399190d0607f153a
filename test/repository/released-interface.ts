/**
 * Lists the interfaces that other programs rely on, besides exported names: environment variables, flags, admin calls and REST routes.
 * They are read from the source. released-interface.spec.ts writes the list of a release, and compares later versions with it.
 */
import ts from 'typescript';
import { parse } from './import-rules.js';
import type { SourceFile } from './source-tree.js';

/** Which command a file's flags belong to, by its folder. */
const PROGRAMS: Readonly<Record<string, string>> = { 'bench/': 'npm run bench', 'test/simulation/': 'npm run sim' };

/**
 * Lists the flags in command lines of `triptych`, in the form of `settingsAndCalls`.
 * @param commandLines one per line; apps/cli/src/aliases.spec.ts checks that each still parses
 */
export function flagsIn(commandLines: string): string[] {
  return commandLines.split('\n').flatMap((line) => {
    const [command] = line.split(' ');
    return (line.match(/--[a-z-]+/g) ?? []).map((flag) => `flag npm ${command === 'start' ? 'start' : `run ${command}`} ${flag}`);
  });
}

/** One line for each environment variable, flag and admin call, sorted. @param files production sources */
export function settingsAndCalls(files: readonly SourceFile[]): string[] {
  const lines = new Set<string>();
  for (const file of files) {
    const program = Object.entries(PROGRAMS).find(([folder]) => file.path.startsWith(folder))?.[1];
    const visit = (node: ts.Node): void => {
      const text = ts.isIdentifier(node) || ts.isStringLiteral(node) ? node.text : '';
      if (/^TRIPTYCH_[A-Z_]+$/.test(text)) lines.add(`variable ${text}`);
      if (ts.isObjectLiteralExpression(node)) {
        for (const flag of flagsOf(node)) lines.add(`flag ${program ?? file.path} --${flag}`);
        const call = adminCallOf(node);
        if (call !== null) lines.add(`admin ${call}`);
      }
      ts.forEachChild(node, visit);
    };
    visit(parse(file));
  }
  return [...lines].sort();
}

const property = (object: ts.ObjectLiteralExpression, name: string): ts.Expression | undefined =>
  object.properties.filter(ts.isPropertyAssignment).find((each) => each.name.getText().replaceAll("'", '') === name)?.initializer;

/** Keys of `options` in the argument of `parseArgs`. */
function flagsOf(node: ts.ObjectLiteralExpression): string[] {
  const isArgument = ts.isCallExpression(node.parent) && node.parent.expression.getText() === 'parseArgs';
  const options = isArgument ? property(node, 'options') : undefined;
  if (options === undefined || !ts.isObjectLiteralExpression(options)) return [];
  return options.properties.flatMap(({ name }) => (name === undefined ? [] : [name.getText().replaceAll("'", '')]));
}

/** An `AdminRoute`: method, path and a handler. */
function adminCallOf(node: ts.ObjectLiteralExpression): string | null {
  const [method, path] = [property(node, 'method'), property(node, 'path')];
  const hasHandler = node.properties.some(({ name }) => name?.getText() === 'handle');
  return hasHandler && method && path && ts.isStringLiteral(method) && ts.isStringLiteral(path)
    ? `${method.text} /admin/${path.text}`
    : null;
}

/** What a route takes and answers, each field by its path: `items[].filmId`. */
export interface RouteShape {
  /** `query limit`, `header Consistency`, `body position` */
  readonly takes: readonly string[];
  readonly requires: readonly string[];
  readonly answers: readonly string[];
}

/** @param document an OpenAPI 3 description */
export function routeShapes(document: any): Record<string, RouteShape> {
  const resolve = (schema: any): any => (schema?.$ref ? document.components.schemas[schema.$ref.split('/').at(-1)] : schema);
  const fields = (given: any, at: string, depth = 0): { path: string; isRequired: boolean }[] => {
    const schema = resolve(given);
    if (!schema || depth > 6) return [];
    if (schema.items) return fields(schema.items, `${at}[]`, depth + 1);
    const variants = [...(schema.anyOf ?? []), ...(schema.oneOf ?? []), ...(schema.allOf ?? [])].flatMap((each: any) =>
      fields(each, at, depth + 1),
    );
    const own = Object.entries(schema.properties ?? {}).flatMap(([name, inner]) => {
      const path = at === '' ? name : `${at}.${name}`;
      return [{ path, isRequired: schema.required?.includes(name) === true }, ...fields(inner, path, depth + 1)];
    });
    return [...own, ...variants];
  };
  const shapes: Record<string, RouteShape> = {};
  for (const [path, methods] of Object.entries<any>(document.paths)) {
    for (const [method, operation] of Object.entries<any>(methods)) {
      const parameters = (operation.parameters ?? []).map((each: any) => ({
        path: `${each.in} ${each.name}`,
        isRequired: each.required === true,
      }));
      const body = fields(operation.requestBody?.content?.['application/json']?.schema, '').map((each) => ({
        ...each,
        path: `body ${each.path}`,
      }));
      const answer = Object.entries<any>(operation.responses).find(([status]) => status.startsWith('2'))?.[1]?.content?.[
        'application/json'
      ]?.schema;
      const taken = [...parameters, ...body];
      const unique = (paths: readonly string[]): string[] => [...new Set(paths)].sort();
      shapes[`${method.toUpperCase()} ${path}`] = {
        takes: unique(taken.map((each) => each.path)),
        requires: unique(taken.filter((each) => each.isRequired).map((each) => each.path)),
        answers: unique(fields(answer, '').map((each) => each.path)),
      };
    }
  }
  return shapes;
}

/** One line for each change that could break a program written against `released`. */
export function brokenRoutes(
  released: Readonly<Record<string, RouteShape>>,
  today: Readonly<Record<string, RouteShape>>,
): string[] {
  return Object.entries(released).flatMap(([route, before]) => {
    const now = today[route];
    if (now === undefined) return [`${route}: is gone`];
    return [
      ...before.takes.filter((name) => !now.takes.includes(name)).map((name) => `${route}: no longer takes ${name}`),
      ...now.requires.filter((name) => !before.requires.includes(name)).map((name) => `${route}: now requires ${name}`),
      ...before.answers.filter((name) => !now.answers.includes(name)).map((name) => `${route}: no longer answers ${name}`),
    ];
  });
}
