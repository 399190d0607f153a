/**
 * The bundler configuration of `npm run build` (all programs) and `nest build <app>` (one program). Both write the same files to
 * dist/.
 *
 * Each program is one file that includes its packages. A bundle starts in half the time and uses less memory. In a server, it
 * also has no overhead for calls between modules. Packages with native code or their own data files stay in
 * node_modules.
 *
 * Bundles are not minified, so stack traces name functions. Source maps are not loaded by default, because they take 40 to 80 MB
 * per process; `NODE_OPTIONS=--enable-source-maps npm start` enables them. A bundle cannot resolve an import whose name is
 * computed at run time, so Nest's optional packages must be passed in explicitly.
 */
import { existsSync } from 'node:fs';
import { builtinModules } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { rspack } from '@rspack/core';
import { markOutdated } from './scripts/build-stamp.mjs';
import { LAZY_IMPORTS } from './scripts/programs.mjs';

export const root = path.dirname(fileURLToPath(import.meta.url));

/** lmdb and msgpackr have native code. pino, jiti and the API documentation load their own files. The benchmark's pg cannot be bundled. */
const OUTSIDE = new Set(['lmdb', 'msgpackr', 'pino', 'jiti', '@fastify/static', 'swagger-ui-dist', 'pg']);
/** Nest's Redis transport, upload checks, class validation and default HTTP adapter are unused, but every process would parse them at startup. */
const UNUSED_BY_NEST = new Set(['ioredis', 'file-type', 'class-transformer', 'class-validator', '@nestjs/platform-express']);
const BUILTIN = new Set(builtinModules);
const rxjs = path.join(root, 'node_modules/rxjs/dist/esm');
const PACKAGE = /^(@[^/]+\/)?[^/]+/;

/**
 * V8 keeps the source text in memory. Removing comments makes it a sixth smaller. ASCII text takes one byte per character, and a
 * single non-ASCII character would double that.
 */
const LEAN = { minify: { compress: false, mangle: false, format: { comments: false } }, output: { charset: 'ascii' } };

/** Node defines these globals as getters, and a store node reads them more than a hundred times per write. */
const GLOBALS = 'const { Buffer, performance, process } = globalThis;';

/**
 * Decides which imports stay outside the bundle; Nest imports many packages that are not installed. Built-in modules are loaded
 * with `require`, because `import` reads every export, and the exports of `node:http` load all of undici.
 */
function outside({ request, dependencyType, context }, callback) {
  if (Object.hasOwn(LAZY_IMPORTS, request)) return callback(null, `../${LAZY_IMPORTS[request]}.js`, 'import');
  // `#name` is an import that is internal to a package.
  if (/^[.#]/.test(request) || request.startsWith('@app/') || path.isAbsolute(request)) return callback();
  const type = dependencyType === 'commonjs' ? 'node-commonjs' : 'module-import';
  if (request.startsWith('node:')) return callback(null, request, 'node-commonjs');
  const [name] = PACKAGE.exec(request);
  if (BUILTIN.has(name)) return callback(null, `node:${request}`, 'node-commonjs');
  const isUnused = UNUSED_BY_NEST.has(name) && context.includes('@nestjs');
  if (OUTSIDE.has(name) || isUnused || !existsSync(path.join(root, 'node_modules', name))) return callback(null, request, type);
  callback();
}

/**
 * The programs that serve requests. Normally, every module that a dynamic import can reach has a scope of its own, and is called
 * through getters. In a Nest application that is most modules, so these programs evaluate all their ES modules at startup.
 */
const SERVERS = /^apps\/((gateway|favorites-service|server)\/main|bench\/peer-app)$/;
/** @nestjs/core imports this package dynamically, which closes a cycle. The cycle works only if it is entered here. */
const FIRST_IN_SERVERS = '@nestjs/microservices';

/**
 * @param {Record<string, string>} entry source files by output name without extension, for example `apps/gateway/main`
 * @param {string} outputPath the folder of the output names
 */
export function configurationOf(entry, outputPath = path.join(root, 'dist')) {
  const isServer = Object.keys(entry).every((name) => SERVERS.test(name));
  return {
    context: root,
    mode: 'none',
    target: 'node',
    devtool: 'source-map',
    entry: Object.fromEntries(Object.entries(entry).map(([name, file]) => [name, isServer ? [FIRST_IN_SERVERS, file] : file])),
    output: {
      path: outputPath,
      filename: '[name].js',
      module: true,
      ...(isServer
        ? { library: { type: 'modern-module' }, asyncChunks: false }
        : { library: { type: 'module' }, chunkFormat: 'module', chunkLoading: 'import' }),
      // Every bundle is at dist/apps/<program>/<name>.js, three levels below the root.
      devtoolModuleFilenameTemplate: '../../../[resource-path]',
    },
    externalsPresets: { node: false },
    externals: [outside],
    resolve: {
      extensions: ['.ts', '.js'],
      extensionAlias: { '.js': ['.ts', '.js'] },
      tsConfig: path.join(root, 'tsconfig.json'),
      conditionNames: ['import', 'require', 'node'],
      alias: {
        // Use the ES2015 build of rxjs, which has real classes. Its package.json would select ES5 for Node.
        rxjs$: path.join(rxjs, 'index.js'),
        'rxjs/operators$': path.join(rxjs, 'operators/index.js'),
        // cassandra-driver loads this package with `require`, and would otherwise get a module with a default export.
        long$: path.join(root, 'node_modules/long/umd/index.js'),
      },
    },
    module: {
      // `import.meta.url` must refer to the file in dist/. Either mode keeps dynamic imports in the one file.
      parser: { javascript: { importMeta: false, url: false, dynamicImportMode: isServer ? 'lazy' : 'eager' } },
      rules: [
        // It must run before any decorator, but the bundler would run a CommonJS import after the ES modules beside it.
        { test: /reflect-metadata[\\/]Reflect\.js$/, type: 'javascript/esm' },
        // This file imports an application's module at run time.
        { test: /declared.value-schema\.ts$/, parser: { importDynamic: false } },
        {
          test: /\.[cm]?js$/,
          loader: 'builtin:swc-loader',
          options: { isModule: 'unknown', jsc: { ...LEAN, target: 'esnext', parser: { syntax: 'ecmascript' } } },
        },
        {
          test: /\.ts$/,
          type: 'javascript/esm',
          loader: 'builtin:swc-loader',
          options: {
            jsc: {
              ...LEAN,
              target: 'esnext',
              keepClassNames: true,
              parser: { syntax: 'typescript', decorators: true },
              transform: { legacyDecorator: true, decoratorMetadata: true },
            },
          },
        },
      ],
    },
    // Nest's default plugins would leave out packages that it considers optional.
    plugins: [new rspack.BannerPlugin({ banner: GLOBALS, raw: true, test: /\.js$/ })],
    optimization: { nodeEnv: false, concatenateModules: true, providedExports: true, usedExports: true, sideEffects: true },
    // These warnings are about imports with computed names, which behave as if the package were not installed.
    ignoreWarnings: [{ module: /node_modules/ }],
    node: { __filename: false, __dirname: false },
  };
}

/**
 * The console's page: one script, its HTML and its style sheet.
 * @param {string} outputPath the folder of the programs
 */
export function pageConfigurationOf(outputPath = path.join(root, 'dist')) {
  const page = path.join(root, 'apps/console');
  return {
    context: root,
    mode: 'production',
    target: ['web', 'es2023'],
    devtool: false,
    entry: { console: path.join(page, 'src/main.ts') },
    output: { path: path.join(outputPath, 'apps/console'), filename: '[name].js', module: true, chunkFormat: 'module' },
    resolve: {
      extensions: ['.ts', '.js'],
      extensionAlias: { '.js': ['.ts', '.js'] },
      tsConfig: path.join(root, 'tsconfig.json'),
    },
    module: {
      rules: [
        { test: /\.ts$/, loader: 'builtin:swc-loader', options: { jsc: { target: 'es2023', parser: { syntax: 'typescript' } } } },
      ],
    },
    plugins: [
      // The types come from our own preact.d.ts, which explains why.
      new rspack.NormalModuleReplacementPlugin(/^\.\/preact\.js$/, 'preact'),
      new rspack.CopyRspackPlugin({ patterns: ['index.html', 'console.css'].map((name) => path.join(page, name)) }),
    ],
  };
}

/** Properties of the device client that the minifier may rename. No application sees them, and they are neither sent nor stored. */
const CLIENT_INTERNALS =
  '^((monotonic|avoid|avoidMax|avoidedUntil|closedUntil|pause|pauseMax|patience|readPatience|writePatience|retryAfter|sent|until)Ms|' +
  'patienceGrowth|mayHaveApplied|canRenewSession|hasRenewed|nextAttempt|forRequest|levelsOf|batchMax|addBody|callsMax|' +
  'erasureChecksMs|checkedMs|hasBatches|assessed|checkLists|dropErased|lastMs|environment|isForeign|isPrompt|itemsOf|mayBeErased|requestOf|sendFront|' +
  'acknowledge|acknowledged|withAcknowledged|dropVersion|inOrder|isAwaited|remember|saveSoon|sawList|unsave|' +
  'copyOf|knownOf|listOf|madeMs|makeRoom|isLoaded|isItemwise|batchBody|checkValue|setQuery|enqueue|isGuess|refuser|triesOf|' +
  'decide|entryOf|isDamaged|isHidden|isWrite|listIn|onStored|onWake|timeMs|verdict|followed|' +
  'atMs|draw|isKept|isLocked|isOnce|keyOf|listen|newId|nowMs|onChange|onFailure|onStep|onToken|received|retryMs|settle|' +
  'triesMax|begin|erased|record|report|idle|take|edit|isPartial|isWaiting|asked|clock|known|plan|skip|abandoned|keep|listener|' +
  'callAndStore|hasChanges|offlineBase|partialCopy|wholeCopy|readQueued|queued|remote|copy|shape|singles|' +
  'isUnordered|conditionalList|removalsAtFront|checks|hasOrder|unansweredCount|stopListening|rankById|sendsAges|failedOn|checkItem|canStream|' +
  'downloaded|mayIgnoreVersion|followedAt|knowsOrder|firstStep|rejectList|setValid|invalidate|targetOf|afterStep|' +
  'answered|board|flight|forget|latest|learn|machine|methods|noun|parts|running|times|failure|failures|leave)$';

/**
 * The device client as one module, compiled for Chromium 68, which many TVs run.
 * @param {string} outputPath the folder of client.js
 * @param {'client' | 'offline'} name `offline` includes the offline queue
 */
export function clientConfigurationOf(outputPath = path.join(root, 'dist/client'), name = 'client') {
  return {
    context: root,
    mode: 'production',
    target: ['web', 'es2018'],
    devtool: false,
    entry: { [name]: path.join(root, 'libs/client/src', name === 'client' ? '' : name, 'index.ts') },
    output: { path: outputPath, filename: '[name].js', module: true, library: { type: 'modern-module' } },
    // The bundles have a size limit. These options leave out the bundler's runtime, and compress further than its defaults.
    optimization: {
      avoidEntryIife: true,
      minimizer: [
        new rspack.SwcJsMinimizerRspackPlugin({
          minimizerOptions: { module: true, ecma: 2018, compress: { passes: 3 }, mangle: { props: { regex: CLIENT_INTERNALS } } },
        }),
      ],
    },
    resolve: { extensions: ['.ts'], extensionAlias: { '.js': ['.ts'] } },
    module: {
      rules: [
        {
          test: /\.ts$/,
          loader: 'builtin:swc-loader',
          // Fields become plain assignments, which need no helper.
          options: { jsc: { target: 'es2018', parser: { syntax: 'typescript' }, assumptions: { setPublicClassFields: true } } },
        },
      ],
    },
    plugins: [],
  };
}

/**
 * The TV's script and style sheet, compiled for Chromium 68. scripts/tv-page.mjs inlines both into the HTML.
 * @param {string} outputPath the folder of the programs
 */
export function tvConfigurationOf(outputPath = path.join(root, 'dist')) {
  const page = path.join(root, 'apps/tv');
  const jsc = { target: 'es2018', assumptions: { setPublicClassFields: true } };
  return {
    context: root,
    mode: 'production',
    target: ['web', 'es2018'],
    devtool: false,
    entry: { tv: path.join(page, 'src/main.ts') },
    output: { path: path.join(outputPath, 'apps/tv'), filename: '[name].js' },
    resolve: {
      extensions: ['.ts', '.js'],
      extensionAlias: { '.js': ['.ts', '.js'] },
      tsConfig: path.join(root, 'tsconfig.json'),
    },
    module: {
      rules: [
        { test: /\.ts$/, loader: 'builtin:swc-loader', options: { jsc: { ...jsc, parser: { syntax: 'typescript' } } } },
        { test: /\.mjs$/, loader: 'builtin:swc-loader', options: { jsc: { ...jsc, parser: { syntax: 'ecmascript' } } } },
      ],
    },
    plugins: [
      new rspack.NormalModuleReplacementPlugin(/^\.\/preact\.js$/, 'preact'),
      new rspack.CopyRspackPlugin({ patterns: ['index.html', 'tv.css'].map((name) => path.join(page, name)) }),
    ],
  };
}

/** `nest build` and `nest start` call this with its default configuration. Only the entry point and the output name are used. */
export default function forNest(defaults) {
  const configuration = configurationOf({ [defaults.output.filename.replace(/\.js$/, '')]: defaults.entry });
  // Otherwise, `npm start` would run this build even after the sources have been changed back.
  configuration.plugins.push({ apply: ({ hooks }) => hooks.emit.tap('mark-outdated', markOutdated) });
  return configuration;
}
