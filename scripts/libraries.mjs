/** Writes the package's libraries and their type declarations to dist/libraries before packing. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import path from 'node:path';
import { bundleLibraries, loadedWith, packageOf } from './library-bundle.mjs';
import { LIBRARY_SOURCES } from './library-sources.mjs';
import { root } from './setup.mjs';

const folder = path.join(root, 'dist/libraries');
const readJson = (file) => JSON.parse(readFileSync(path.join(root, file), 'utf8'));
const { dependencies, engines, peerDependencies, peerDependenciesMeta } = readJson('package.json');
const ALWAYS_INSTALLED = Object.keys({ ...dependencies, ...peerDependencies }).filter((name) => !peerDependenciesMeta[name]);
const isClient = (name) => name.split('/')[0] === 'client';
const importPath = (from, to) => path.relative(path.dirname(from), to).replace(/^(?!\.)/, './');

function write(file, text) {
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, text);
}

const OLDEST_NODE_MAJOR = Number(engines.node.replace('>=', ''));
/** Runs before a server library is loaded, which on an older Node would fail with an obscure error, or only when it is used. */
const NODE_CHECK = `if (parseInt(process.versions.node, 10) < ${OLDEST_NODE_MAJOR})
  throw new Error(
    'Triptych needs Node ${OLDEST_NODE_MAJOR} or newer, and this is Node ' + process.versions.node +
      '. Upgrade Node, or run your program with: npx triptych node FILE',
  );
`;

/** Writes the bundle. Each library's two entry files only check the version of Node, and re-export its chunk. */
async function writeCode() {
  const output = await bundleLibraries();
  for (const { fileName, code } of output) write(path.join(folder, 'bundle', fileName), code);
  const checkFile = path.join(folder, 'check-node.cjs');
  write(checkFile, NODE_CHECK);
  for (const name of Object.keys(LIBRARY_SOURCES)) {
    const { chunks, externals } = loadedWith(name, output);
    const at = path.join(folder, name);
    const code = importPath(at, path.join(folder, 'bundle', chunks[0].fileName));
    const check = importPath(at, checkFile);
    write(`${at}.cjs`, `${isClient(name) ? '' : `require('${check}');\n`}module.exports = require('${code}');\n`);
    // Browsers need a real ES module, so the client has a separate build in dist/client.
    if (isClient(name)) continue;
    const nest = new Set(externals.map(packageOf).filter((external) => external.startsWith('@nestjs/')));
    const load = nest.size === 0 ? `import library from '${code}';` : loadAfter(nest, code);
    write(`${at}.js`, `import '${check}';\n${load}\nexport const { ${chunks[0].exports.join(', ')} } = library;\n`);
  }
}

/**
 * Nest 12 consists of ES modules, and CommonJS cannot require them while an import is still loading them. Jest would evaluate an
 * imported CommonJS file too early, so the file is required instead.
 */
function loadAfter(packages, code) {
  return [
    ...[...packages].map((name) => `import '${name}';`),
    "import { createRequire } from 'node:module';",
    `const library = createRequire(import.meta.url)('${code}');`,
  ].join('\n');
}

/** Writes the declarations of all source files that the libraries import. */
function emitDeclarations(outDir) {
  const configuration = path.join(outDir, 'tsconfig.json');
  const compilerOptions = {
    incremental: false,
    tsBuildInfoFile: null,
    noEmit: false,
    declaration: true,
    emitDeclarationOnly: true,
    stripInternal: true,
    sourceMap: false,
    rootDir: root,
    outDir,
    types: ['node'],
  };
  const files = Object.values(LIBRARY_SOURCES).map((source) => path.join(root, source));
  write(configuration, JSON.stringify({ extends: path.join(root, 'tsconfig.json'), compilerOptions, include: [], files }));
  const compiler = path.join(root, 'node_modules/typescript-7/bin/tsc');
  const { status, stdout } = spawnSync(process.execPath, [compiler, '-p', configuration], { encoding: 'utf8' });
  if (status !== 0) throw new Error(`the types of the libraries cannot be written:\n${stdout}`);
}

const SPECIFIER = /(?<=(?:^(?:import|export) .*from |^import |import\()['"])[^'"]+/g;

/**
 * Copies the declarations that are reachable from the entry points, and replaces tsconfig.json's aliases with relative paths.
 * package.json exports them as `internal/*`, because a project with `declaration: true` must be able to name every type that it
 * infers from the libraries.
 */
function writeTypes() {
  const [emitted, types] = ['emitted', 'types'].map((name) => path.join(folder, name));
  emitDeclarations(emitted);
  const { paths } = readJson('tsconfig.json').compilerOptions;
  const moduleOf = (source) => path.normalize(source).replace(/\.ts$/, '.js');
  const modules = new Set(Object.values(LIBRARY_SOURCES).map(moduleOf));
  for (const module of modules) {
    const file = module.replace(/\.js$/, '.d.ts');
    const lines = readFileSync(path.join(emitted, file), 'utf8').split('\n');
    const rewritten = lines.map((line) => {
      let mayBeMissing = false;
      const text = line.replace(SPECIFIER, (specifier) => {
        const [, prefix, rest] = /^(@app\/[^/]+\/)?(.*)/.exec(specifier);
        const source = (paths[specifier] ?? paths[`${prefix}*`])?.[0].replace('*', rest);
        const isAlias = source !== undefined;
        if (!isAlias && !specifier.startsWith('.')) {
          mayBeMissing ||= !isBuiltin(specifier) && !ALWAYS_INSTALLED.includes(packageOf(specifier));
          return specifier;
        }
        const target = isAlias ? moduleOf(source) : path.join(path.dirname(module), specifier);
        modules.add(target);
        return importPath(module, target);
      });
      return mayBeMissing ? `// @ts-ignore These types are \`any\` if their package is not installed.\n${text}` : text;
    });
    write(path.join(types, file), rewritten.join('\n'));
  }
  rmSync(emitted, { recursive: true });
  write(path.join(types, 'package.json'), '{ "type": "commonjs" }\n');
  for (const [name, source] of Object.entries(LIBRARY_SOURCES)) {
    const at = path.join(folder, name);
    for (const extension of isClient(name) ? ['d.cts'] : ['d.cts', 'd.ts'])
      write(`${at}.${extension}`, `export * from '${importPath(at, path.join(types, moduleOf(source)))}';\n`);
  }
}

rmSync(folder, { recursive: true, force: true });
await writeCode();
writeTypes();
