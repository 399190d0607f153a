/** Returns an OpenAPI description in which only schemas are referenced, so that a test can read an operation in one place. */
export function inlined(document: any): any {
  const expand = (_: string, part: any): unknown => {
    const [, section, name] = /^#\/components\/(parameters|responses|headers)\/(.+)$/.exec(part?.$ref) ?? [];
    return section === undefined ? part : document.components[section][name!];
  };
  return JSON.parse(JSON.stringify(document, expand));
}
