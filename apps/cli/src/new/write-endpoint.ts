import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { CommandError, UsageError } from '@app/terminal';
import { endpointText, inClone, installed, testText } from './endpoint-templates.js';
import { requireValidName } from './valid-name.js';

/** The built-in routes below /v1/users/{userId}. A gateway does not start with a duplicate route. */
const TAKEN = ['bookmarks', 'continue-watching', 'favorites', 'home', 'ratings'];

/**
 * Writes an endpoint and a passing test: to `endpoints/` in a project that installed the package, or into the gateway in a clone.
 * @returns the next steps for the user
 * @throws CommandError if the name is invalid or one of the files exists; nothing is written in that case
 */
export function writeEndpoint(name: string, { root, isClone }: { readonly root: string; readonly isClone: boolean }): string {
  requireValidName(name, 'top-films');
  if (TAKEN.includes(name)) throw new UsageError(`gateways already serve /v1/users/{userId}/${name}: choose another name`);
  // Without the suffix, a name such as "new" or "map" would not compile.
  const camel = `${name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase())}Endpoint`;
  const from = (isClone ? inClone : installed)(name, camel);
  const folder = path.join(root, from.folder);
  const files = {
    [from.program]: endpointText(name, camel, from).replace('*/\n\n', '*/\n'),
    [from.test]: testText(name, camel, from),
  };
  const taken = Object.keys(files).find((file) => existsSync(path.join(folder, file)));
  if (taken !== undefined) throw new CommandError(`${path.join(from.folder, taken)} already exists`);
  mkdirSync(folder, { recursive: true });
  for (const [file, text] of Object.entries(files)) writeFileSync(path.join(folder, file), text);
  if (isClone) addToList(path.join(folder, 'endpoints.ts'), name, camel);
  const written = Object.keys(files)
    .map((file) => path.join(from.folder, file))
    .join(' and ');
  const [test, run] = isClone
    ? [`npx vitest run ${from.folder}/${name}`, 'npx triptych start']
    : [`npx triptych node --test ${from.folder}/${from.test}`, 'TRIPTYCH_ENDPOINTS=endpoints npx triptych start'];
  return `Wrote ${written}. Test it:\n    ${test}\nServe it at /v1/users/{userId}/${name}:\n    ${run}`;
}

function addToList(file: string, name: string, camel: string): void {
  const text = readFileSync(file, 'utf8');
  const withImport = text.replace(/\n\nexport const/, `\nimport { ${camel} } from './${name}.js';$&`);
  writeFileSync(file, withImport.replace(/(ENDPOINTS: readonly Endpoint\[\] = \[[^\]]*)\]/, `$1, ${camel}]`));
}
