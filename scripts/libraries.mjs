/**
 * Writes the libraries of the package (libs/published, and those of apps/gateway) to dist/libraries, before it is packed: JavaScript that shares one copy of every
 * module, so that an error thrown through one library is recognised by another, and the types of all files behind them.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { rolldown } from 'rolldown';
import { root } from './setup.mjs';

const source = path.join(root, 'libs/published/src');
const folder = path.join(root, 'dist/libraries');
/** Source files by the name of the library. */
const libraries = {
  ...Object.fromEntries(
    readdirSync(source)
      .filter((file) => /^[^.].*\.ts$/.test(file))
      .map((file) => [path.basename(file, '.ts'), path.join(source, file)]),
  ),
  gateway: path.join(root, 'apps/gateway/src/library.ts'),
  'gateway-testing': path.join(root, 'apps/gateway/src/testing/library.ts'),
};
/** Dependencies of the package: what the types name, and what has native code or files of its own. */
const OUTSIDE = /^(rxjs|zod|lmdb|msgpackr|pino|@fastify\/static|swagger-ui-dist)(\/|$)/;
/** Types of packages that are part of the bundles. Users need none of them. */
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

async function writePrograms() {
  const bundle = await rolldown({
    cwd: root,
    input: libraries,
    platform: 'node',
    tsconfig: path.join(root, 'tsconfig.json'),
    external: OUTSIDE,
    // Else every library would load Fastify, which does not say that it may be left out. Nest needs reflect-metadata, for its effect.
    treeshake: {
      moduleSideEffects: (id) => !id.includes('/node_modules/') || /\/node_modules\/(@nestjs|reflect-metadata)\//.test(id),
    },
    plugins: [builtinsWhenRun],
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

/** An older Node lacks some exports of its modules, and would complain about that before newer-node.js can say what is needed. */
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
