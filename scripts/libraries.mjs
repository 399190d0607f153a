/**
 * Writes the package's libraries and their type declarations to dist/libraries before packing. The libraries share one copy of
 * every module, so that `instanceof` works on an error that was thrown by another of the libraries.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { rolldown } from 'rolldown';
import { root } from './setup.mjs';

const source = path.join(root, 'libs/published/src');
const folder = path.join(root, 'dist/libraries');
/** The entry point of each library, by name. */
const libraries = {
  ...Object.fromEntries(
    readdirSync(source)
      .filter((file) => /^[^.].*\.ts$/.test(file))
      .map((file) => [path.basename(file, '.ts'), path.join(source, file)]),
  ),
  gateway: path.join(root, 'apps/gateway/src/library.ts'),
  'gateway-testing': path.join(root, 'apps/gateway/src/testing/library.ts'),
};
/** Packages that users install: those that appear in public types, and those with native code or their own data files. */
const OUTSIDE = /^(rxjs|zod|lmdb|msgpackr|pino|jiti|@fastify\/static|swagger-ui-dist)(\/|$)/;
/** Types from bundled packages. Users do not need them, so they are replaced with placeholders. */
const BUNDLED_TYPES = {
  fastify: ['FastifyInstance', 'FastifyReply', 'FastifyRequest', 'RouteHandlerMethod'],
  '@nestjs/common': ['DynamicModule', 'OnApplicationShutdown', 'RpcExceptionFilter'],
  '@nestjs/microservices': [
    'BaseRpcContext',
    'ClientProxy',
    'CustomTransportStrategy',
    'MessageHandler',
    'ReadPacket',
    'Server',
    'WritePacket',
  ],
};
/** Re-exports Nest classes from `@app/wire` for code in a clone. It is left empty here, so that only the Nest libraries import Nest. */
const NEST_IN_WIRE = 'libs/compat/src/renamed/wire';

async function writePrograms() {
  const bundle = await rolldown({
    cwd: root,
    input: libraries,
    platform: 'node',
    tsconfig: path.join(root, 'tsconfig.json'),
    external: OUTSIDE,
    // Treat packages as free of side effects. Fastify is not marked that way, so every library would otherwise load it. Nest and
    // reflect-metadata are exempt, because Nest relies on the side effects of reflect-metadata.
    treeshake: {
      moduleSideEffects: (id) => !id.includes('/node_modules/') || /\/node_modules\/(@nestjs|reflect-metadata)\//.test(id),
    },
    plugins: [
      builtinsWhenRun,
      { name: 'wire-without-nest', load: (id) => (id === path.join(root, `${NEST_IN_WIRE}.ts`) ? 'export {};' : null) },
    ],
    // Nest looks for optional packages, which are not installed.
    onLog: (level, log, show) => void (log.code === 'UNRESOLVED_IMPORT' || log.code === 'EVAL' || show(level, log)),
  });
  await bundle.write({ dir: path.join(folder, 'bundle'), format: 'esm', keepNames: true, chunkFileNames: 'shared/[name].js' });
  writeFileSync(
    path.join(folder, 'newer-node.js'),
    `if (Number.parseInt(process.versions.node, 10) < 24) {
  throw new Error(\`This library of Triptych needs Node 24 or newer, and this is Node \${process.versions.node}. Only the client runs on Node 20.\`);
}
`,
  );
  for (const name of Object.keys(libraries))
    writeFileSync(path.join(folder, `${name}.js`), `import './newer-node.js';\nexport * from './bundle/${name}.js';\n`);
}

/**
 * Replaces imports of built-in modules with lookups at run time. Older Node versions lack some built-in exports, and importing a
 * missing one would fail before newer-node.js could report the required version.
 */
const builtinsWhenRun = {
  name: 'builtins-when-run',
  renderChunk: (code) =>
    code.replace(
      /^import \{([^}]+)\} from ("node:\w+");$/gm,
      (_, names, module) => `const {${names.replaceAll(' as ', ': ')}} = process.getBuiltinModule(${module}) ?? {};`,
    ),
};

function writeTypes() {
  const types = path.join(folder, 'types');
  const configuration = path.join(folder, 'tsconfig.json');
  mkdirSync(folder, { recursive: true });
  const compilerOptions = {
    incremental: false,
    tsBuildInfoFile: null,
    noEmit: false,
    declaration: true,
    emitDeclarationOnly: true,
    sourceMap: false,
    rootDir: root,
    outDir: types,
    types: ['node'],
  };
  writeFileSync(
    configuration,
    JSON.stringify({ extends: path.join(root, 'tsconfig.json'), compilerOptions, include: [], files: Object.values(libraries) }),
  );
  const { status, stdout } = spawnSync(
    process.execPath,
    [path.join(root, 'node_modules/typescript-7/bin/tsc'), '-p', configuration],
    { encoding: 'utf8' },
  );
  rmSync(configuration);
  if (status !== 0) throw new Error(`the types of the libraries cannot be written:\n${stdout}`);
  writeFileSync(path.join(types, `${NEST_IN_WIRE}.d.ts`), 'export {};\n');

  const { paths } = JSON.parse(readFileSync(path.join(root, 'tsconfig.json'), 'utf8')).compilerOptions;
  const places = Object.fromEntries(
    Object.entries(paths).map(([name, [file]]) => [name, path.join(types, file.replace(/\.ts$/, '.js'))]),
  );
  for (const [name, exported] of Object.entries(BUNDLED_TYPES)) {
    places[name] = path.join(types, `${name.replace(/\W+/g, '-').replace(/^-/, '')}.js`);
    const declarations = exported.map((type) => `export declare class ${type}<A = any, B = any> { [member: string]: any }\n`);
    writeFileSync(
      places[name].replace(/\.js$/, '.d.ts'),
      `/** Stands for types of ${name}, which is part of the bundle. */\n${declarations.join('')}`,
    );
  }
  for (const file of readdirSync(types, { recursive: true })) {
    if (!file.endsWith('.d.ts')) continue;
    const at = path.join(types, file);
    const relative = (name) => path.relative(path.dirname(at), places[name]).replace(/^(?!\.)/, './');
    const text = readFileSync(at, 'utf8').replace(/(?<=(?:from |import\()['"])[^.'"][^'"]*/g, (name) =>
      name in places ? relative(name) : name,
    );
    writeFileSync(at, text);
  }
}

rmSync(folder, { recursive: true, force: true });
await writePrograms();
writeTypes();
