/** Reduces an OpenAPI description to what callers rely on, and compares two such descriptions. */

/** What a route takes and returns, each field by its path: `items[].filmId`. */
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
    // A released program never sends a new field, so what that field must contain cannot break it.
    const added = now.takes.filter((name) => !before.takes.includes(name));
    const isInAdded = (name: string): boolean =>
      added.some((field) => name.startsWith(`${field}.`) || name.startsWith(`${field}[]`));
    return [
      ...before.takes.filter((name) => !now.takes.includes(name)).map((name) => `${route}: no longer takes ${name}`),
      ...now.requires
        .filter((name) => !before.requires.includes(name) && !isInAdded(name))
        .map((name) => `${route}: now requires ${name}`),
      ...before.answers.filter((name) => !now.answers.includes(name)).map((name) => `${route}: no longer returns ${name}`),
    ];
  });
}
