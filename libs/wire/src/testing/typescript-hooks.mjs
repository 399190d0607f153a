/**
 * Lets a test's child process run the TypeScript sources directly: `node --import <this file> program.ts`. Node's built-in type
 * stripping does not support parameter properties or decorators.
 */
import { existsSync, readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { fileURLToPath } from 'node:url';
import { experiments } from '@rspack/core';

const libs = new URL('../../../', import.meta.url);
const jsc = {
  target: 'es2023',
  parser: { syntax: 'typescript', decorators: true },
  transform: { legacyDecorator: true, decoratorMetadata: true },
};

registerHooks({
  resolve(specifier, context, next) {
    const [, library, folder = ''] = /^@app\/([^/]+)(\/testing|\/nest)?$/.exec(specifier) ?? [];
    if (library !== undefined) return next(new URL(`${library}/src${folder}/index.ts`, libs).href, context);
    if (/^\.{1,2}\/.*\.js$/.test(specifier)) {
      const source = new URL(specifier.replace(/\.js$/, '.ts'), context.parentURL);
      if (existsSync(source)) return next(source.href, context);
    }
    return next(specifier, context);
  },
  load(url, context, next) {
    if (!url.startsWith('file:') || !url.endsWith('.ts')) return next(url, context);
    const filename = fileURLToPath(url);
    const { code } = experiments.swc.transformSync(readFileSync(filename, 'utf8'), { filename, jsc, sourceMaps: 'inline' });
    return { format: 'module', source: code, shortCircuit: true };
  },
});
