/**
 * Bundles the code of the package's libraries once, as CommonJS. A process therefore has one copy of every class and injection
 * token, however it loads the libraries. Unlike an ES module, CommonJS also loads under Jest, and loads even if an older Nest
 * lacks an export that only one feature needs.
 */
import path from 'node:path';
import { rolldown } from 'rolldown';
import manifest from '../package.json' with { type: 'json' };
import { LIBRARY_SOURCES } from './library-sources.mjs';
import { LAZY_IMPORTS } from './programs.mjs';
import { root } from './setup.mjs';

/** Packages that are not bundled. swagger-ui-dist is never loaded, because the gateway has its own copy of the pages. */
const EXTERNAL = new Set([...Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies }), 'swagger-ui-dist']);
/** Swagger uses these if the application has them. A bundled copy would not see the application's decorators. */
const OPTIONAL = new Set(['class-transformer', 'class-validator']);

export const packageOf = (specifier) => /^(@[^/]+\/)?[^/]*/.exec(specifier)[0];
const chunkNameOf = (library) => library.replace('/', '-');

/** Makes the libraries share the large optional bundles of the programs. */
const bundlesOfPrograms = {
  name: 'bundles-of-programs',
  resolveId: (id) => (Object.hasOwn(LAZY_IMPORTS, id) ? { id: `../../apps/${LAZY_IMPORTS[id]}.js`, external: true } : null),
};

/**
 * Loads `fastify` on first use, because only the admin API needs it. A gateway shares the copy of Nest's adapter. An application on
 * Express has none, and gets the bundled copy.
 */
const fastifyOfNest = {
  name: 'fastify-of-nest',
  resolveId: (id, importer) => (id === 'fastify' && importer !== undefined ? 'virtual:fastify' : null),
  load: {
    filter: { id: /^virtual:fastify$/ },
    handler: () => `import { createRequire } from 'node:module';
      function load(own = createRequire(__filename)) {
        let adapter;
        try {
          adapter = own.resolve('@nestjs/platform-fastify');
        } catch {
          return own('./fastify.cjs');
        }
        return createRequire(adapter)('fastify');
      }
      export const fastify = (options) => load()(options);`,
  },
};

/** Returns the chunks, in memory. They belong in dist/libraries/bundle. */
export async function bundleLibraries() {
  const bundle = await rolldown({
    cwd: root,
    input: {
      ...Object.fromEntries(Object.entries(LIBRARY_SOURCES).map(([name, source]) => [chunkNameOf(name), source])),
      fastify: 'fastify',
    },
    platform: 'node',
    tsconfig: path.join(root, 'tsconfig.json'),
    external: (id) => EXTERNAL.has(packageOf(id)) || OPTIONAL.has(packageOf(id)),
    makeAbsoluteExternalsRelative: false,
    // A module is loaded only if one of its exports is used. Otherwise, every index.ts would load Nest or Fastify.
    treeshake: { moduleSideEffects: (id) => id === 'reflect-metadata' },
    plugins: [bundlesOfPrograms, fastifyOfNest],
    // Swagger looks for optional packages, which are not installed.
    onLog: (level, log, show) => {
      if (log.code !== 'UNRESOLVED_IMPORT' && log.code !== 'EVAL') show(level, log);
    },
  });
  // All chunks are three levels below the root, like the programs, so paths relative to `import.meta` work in both.
  const { output } = await bundle.generate({
    format: 'cjs',
    entryFileNames: '[name].cjs',
    chunkFileNames: 'shared-[name].cjs',
    strict: true,
    keepNames: true,
    comments: { jsdoc: false },
    // Jest supports `import()` only with an experimental flag.
    dynamicImportInCjs: false,
  });
  return output;
}

/** Returns the chunks and the external modules that are loaded together with a library. Its own chunk comes first. */
export function loadedWith(library, output) {
  const files = new Set([`${chunkNameOf(library)}.cjs`]);
  const chunkOf = (file) => output.find(({ fileName }) => fileName === file);
  for (const file of files) for (const imported of chunkOf(file)?.imports ?? []) files.add(imported);
  return { chunks: [...files].flatMap((file) => chunkOf(file) ?? []), externals: [...files].filter((file) => !chunkOf(file)) };
}
