/**
 * Lets a test's child process run the TypeScript sources directly: `node --import <this file> program.ts`. Node's built-in type
 * stripping does not support parameter properties or decorators.
 */
import { existsSync, readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { fileURLToPath } from 'node:url';
import { experiments } from '@rspack/core';

const root = new URL('../../../../', import.meta.url);
const { paths } = JSON.parse(readFileSync(new URL('tsconfig.json', root), 'utf8')).compilerOptions;
const jsc = {
  target: 'esnext',
  parser: { syntax: 'typescript', decorators: true },
  transform: { legacyDecorator: true, decoratorMetadata: true },
};

registerHooks({
  resolve(specifier, context, next) {
    if (Object.hasOwn(paths, specifier)) return next(new URL(paths[specifier][0], root).href, context);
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
