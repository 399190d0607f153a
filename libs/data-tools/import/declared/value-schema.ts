/** Checks values with the code that serves a PUT. Without the application's module, its published JSON Schema stands in. */
import { pathToFileURL } from 'node:url';
import { z } from 'zod';
import { fullNameOf, type NamedList } from '@app/privacy';
import { describeList, type ListDeclaration } from '@app/services';
import { SourceError } from '../sources/source-error.js';

export type Schema = z.core.JSONSchema.JSONSchema;

/** Runs a module, and finds the list or its client class among the exports. @throws SourceError */
export async function loadDeclaration(file: string, list: NamedList): Promise<ListDeclaration> {
  const exported = await import(pathToFileURL(file).href).catch((error: unknown) => {
    throw new SourceError(`${file} cannot be loaded: ${String(error)}`);
  });
  const found = Object.values({ ...exported.default, ...exported })
    .map((one) => Object(Object(one).declaration ?? one) as ListDeclaration)
    .find(
      (one) => one.list?.kind && one.name === (list.declaredAs ?? one.name) && fullNameOf(describeList(one)) === fullNameOf(list),
    );
  if (found !== undefined) return found;
  throw new SourceError(`${file} does not export the list ${list.declaredAs ?? list.name}, or a client class for it`);
}

/** Returns a copy in which each `$ref` is replaced by its target. The copy can have cycles. */
export function resolvedSchema(schema: object): Schema {
  const references: { $ref?: string }[] = [];
  const { $defs, ...root } = JSON.parse(JSON.stringify(schema), (_, node) => {
    if (typeof node?.$ref === 'string') references.push(node);
    return node;
  });
  const resolve = (node: { $ref?: string } = {}): Schema => {
    const path = node.$ref?.split('/');
    delete node.$ref;
    const name = path?.slice(2).join('/').replaceAll('~1', '/').replaceAll('~0', '~');
    return path ? Object.assign(node, { ...resolve(name ? $defs?.[name] : root), ...node }) : node;
  };
  for (const node of references) resolve(node);
  return resolve(root);
}

export function validatorOf(schema: Schema): z.ZodType {
  const corrected = JSON.parse(JSON.stringify(schema), (_, node) => {
    // A PUT rejects unknown fields.
    if (node?.type === 'object') node.additionalProperties ??= false;
    // Zod ignores the required keys of a record.
    if (node?.type === 'object')
      for (const key of node.required ?? []) (node.properties ??= {})[key] ??= node.additionalProperties;
    if (node?.type !== 'string' || node.pattern === undefined || node.format === 'uri') return node;
    // Zod would apply a format with its default options, whereas the pattern reflects the declared ones.
    return { ...node, [/emoji|v6|base64/.test(node.format) ? 'pattern' : 'format']: undefined };
  });
  return z.fromJSONSchema(corrected, { registry: z.registry() });
}
