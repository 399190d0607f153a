/**
 * Installs the packed tarball beside Swagger, Terminus, the throttler, GraphQL and class-validator, and runs the tests in
 * test/system/applications/nest-conventions there. Those tests are compiled only in that project, because the repository does not install these packages.
 * The complete files of docs/extend and examples/recipes are compiled beside them. guides.cases.ts runs their modules.
 */
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { compileAsUser, type InstalledPackage, installProject, packedTarball } from '../../support/installed-package.js';

const SOURCES = path.resolve(import.meta.dirname, './nest-conventions');
const NEST = ['common', 'core', 'testing', 'platform-fastify', 'microservices', 'swagger', 'terminus', 'config'];
const PACKAGES = [
  ...NEST.map((name) => `@nestjs/${name}@12`),
  // On Fastify, @nestjs/apollo 14.3.0 calls a method that it does not define.
  ...['@nestjs/graphql@14', '@nestjs/apollo@14.2.2', '@apollo/server@5', '@as-integrations/fastify@3', 'graphql@16'],
  ...['@nestjs/throttler@6', 'class-validator@0.15', 'class-transformer@0.5', 'reflect-metadata', 'rxjs'],
  ...['supertest@7', '@types/supertest@7'],
];

const files = readdirSync(SOURCES).filter((file) => file.endsWith('.ts'));
const GUIDES = ['tutorial', 'pages', 'nest-applications', 'services', 'lists', 'endpoints', 'cache', 'testing'];
/** A complete file is a code block whose first line names it. */
const examples = GUIDES.flatMap((guide) => [
  ...readFileSync(`docs/extend/${guide}.md`, 'utf8').matchAll(/^```ts\n\/\/ (\S+\.ts)\n(.*?)^```$/gms),
]).map(([, file, code]) => ({ file: path.basename(file!), code: code! }));
const RECIPES = 'examples/recipes';
const allFiles = [...files, ...readdirSync(RECIPES), ...examples.map(({ file }) => file)];
const directory = mkdtempSync(path.join(tmpdir(), 'triptych-conventions-'));
let installed: InstalledPackage;

beforeAll(async () => {
  // Without scripts, because a dependency of Swagger sends install telemetry.
  installed = await installProject(directory, 'module', ['--ignore-scripts', ...PACKAGES, await packedTarball()]);
  for (const file of files) cpSync(path.join(SOURCES, file), path.join(installed.project, file));
  cpSync(RECIPES, installed.project, { recursive: true });
  // In a generated project, the test runner provides `it` as a global.
  for (const { file, code } of examples)
    installed.write(file, file.endsWith('.spec.ts') ? `import { it } from 'node:test';\n${code}` : code);
  const options = [
    '--module',
    'nodenext',
    '--lib',
    'esnext',
    '--skipLibCheck',
    '--experimentalDecorators',
    '--emitDecoratorMetadata',
  ];
  await compileAsUser(installed, ...options, ...allFiles);
});

afterAll(() => rmSync(directory, { recursive: true, force: true }));

it.each(allFiles.filter((file) => /\.(cases|spec)\.ts$/.test(file)))('%s passes with the installed package', async (file) => {
  const options = ['--test', '--test-reporter=tap', '--test-timeout=300000'];
  expect(await installed.run(process.execPath, ...options, file.replace(/ts$/, 'js'))).toMatch(/^# pass [1-9]\d*\n# fail 0$/m);
});
