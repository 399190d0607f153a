/**
 * Loads the files in `TRIPTYCH_ENDPOINTS`. They import `defineEndpoint` from the installed package, and may use their own copies
 * of zod and RxJS.
 */
import { readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import { ConfigurationError } from '@app/environment';
import { isListDeclaration, isProvidedService, type ListDeclaration, type ProvidedService } from '@app/services';
import type { Endpoint } from './endpoint.js';
import { importTypeScript } from './import-typescript.js';

/** The exported values that the gateway understands, by kind. Other exports are ignored. */
export interface OwnExports {
  readonly endpoints: readonly Endpoint[];
  readonly services: readonly ProvidedService[];
  readonly lists: readonly ListDeclaration[];
}

/** The files to load from a directory: all modules except tests and type declarations. `filesOf` also skips compiler output. */
const PROGRAM = /^[^.].*(?<!\.(?:test|spec|d))\.[cm]?[jt]s$/;

/**
 * Returns the values that the files export, by name or in an array. A value that is exported twice is returned once.
 * @param from the absolute path of a file or a directory
 * @throws ConfigurationError if a file cannot be loaded, or if no file exports an endpoint, a service or a list
 */
export async function exportsIn(from: string): Promise<OwnExports> {
  const rejected = (why: string, cause?: unknown): ConfigurationError =>
    new ConfigurationError(`TRIPTYCH_ENDPOINTS is ${JSON.stringify(from)}: ${why}`, { cause });
  const exported: unknown[] = [];
  for (const file of filesOf(from)) {
    try {
      exported.push(...Object.values(await importTypeScript(file)));
    } catch (error) {
      throw rejected(`${file === from ? 'it' : path.basename(file)} cannot be loaded: ${describe(error)}`, error);
    }
  }
  const values = [...new Set(exported.flat())];
  const own: OwnExports = {
    endpoints: values.filter(isEndpoint),
    services: values.filter(isProvidedService),
    lists: values.filter(isListDeclaration),
  };
  if (Object.values(own).flat().length === 0) throw rejected('it exports no endpoint created with defineEndpoint');
  return own;
}

/** Returns the message and the innermost stack frame in the user's code. A syntax error has its position in its message. */
function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const frames = (error.stack ?? '').split('\n').filter((line) => /^ +at .*:\d+:\d+\)?$/.test(line));
  const frame = frames.find((line) => !/node_modules|[ (]node:/.test(line));
  const isOurs = frame === undefined || frame.includes(import.meta.dirname);
  return `${error.message.replace(/\s+/g, ' ')}${isOurs ? '' : `, ${frame.trim()}`}`;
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
