/**
 * Loads custom endpoints from the files in `TRIPTYCH_ENDPOINTS`. The files may be TypeScript. They import `defineEndpoint` from
 * the installed package, and may use their own copies of zod and RxJS.
 */
import { readdirSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { ConfigurationError } from '@app/environment';
import type { Endpoint } from './endpoint.js';

/** The files to load from a directory: all modules except tests and type declarations. `filesOf` also skips compiler output. */
const PROGRAM = /^[^.].*(?<!\.(?:test|spec|d))\.[cm]?[jt]s$/;

/**
 * @param from the absolute path of a file or a directory
 * @throws ConfigurationError if a file cannot be loaded, or if no file exports an endpoint
 */
export function endpointsIn(from: string): readonly Endpoint[] {
  const refused = (why: string, cause?: unknown) =>
    new ConfigurationError(`TRIPTYCH_ENDPOINTS is ${JSON.stringify(from)}: ${why}`, { cause });
  const exported: unknown[] = [];
  for (const file of filesOf(from)) {
    try {
      exported.push(...Object.values(createRequire(pathToFileURL(file))(file) as object));
    } catch (error) {
      throw refused(
        `${file === from ? 'it' : path.basename(file)} cannot be loaded: ${(error as Error).message}${adviceFor(file, error)}`,
        error,
      );
    }
  }
  const endpoints = [...new Set(exported.flat())].filter(isEndpoint);
  if (endpoints.length === 0) throw refused('it exports no endpoint created with defineEndpoint');
  return endpoints;
}

/** `npm init` creates a CommonJS project, in which Node rejects `import` and `export`. */
function adviceFor(file: string, error: unknown): string {
  const isModule =
    error instanceof Error && /^Cannot use import statement outside a module|^Unexpected token 'export'/.test(error.message);
  return isModule ? `. Name it ${path.basename(file).replace(/(?=[jt]s$)/, 'm')}, or set "type": "module" in package.json` : '';
}

function filesOf(from: string): readonly string[] {
  if (statSync(from, { throwIfNoEntry: false })?.isDirectory() !== true) return [from];
  const names = readdirSync(from)
    .filter((name) => PROGRAM.test(name))
    .sort();
  const isOutput = (name: string): boolean => names.includes(name.replace(/js$/, 'ts')) && name.endsWith('js');
  return names.filter((name) => !isOutput(name)).map((name) => path.join(from, name));
}

function isEndpoint(value: unknown): value is Endpoint {
  const { respond, output, path } = (value ?? {}) as Partial<Endpoint>;
  return typeof respond === 'function' && typeof path === 'string' && output !== undefined;
}
