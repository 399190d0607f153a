/** Generates the clients that docs/use/other-languages.md names, and calls every operation except the event streams. */
import { execFile } from 'node:child_process';
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { serviceContext } from '@app/contracts';
import { ALL_FILMS, genreRow } from '@app/films';
import { defineList } from '@app/services';
import { systemClock } from '@app/time';
import { lastValueFrom } from 'rxjs';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { CatalogReader } from '../../../../libs/films/src/search/catalog-reader.js';
import { ListsModule } from '@app/nest/lists/lists.module';
import { testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { lacks } from '../../../support/capability.js';
import { generatePythonClient, NO_PYTHON, PYTHON } from '../../../support/python.js';
import { classpathOf, NO_JAVA, OKHTTP } from '../maven.js';

const KOTLIN = '2.4.21';
const FILM = { year: 1979, genre: 'Action', director: null, runtimeMinutes: null, mpaaRating: null, distributor: null };
const RATINGS = { imdbRating: 8.5, imdbVotes: 1_000, rottenTomatoes: null };

let directory: string;
let gateway: TestGateway;
let url: string;
let document: string;
/** The operations that have not been called yet, each as `METHOD /path/{parameter}`. */
let uncalled: Set<string>;

const run = (command: string, ...args: string[]) =>
  promisify(execFile)(command, args, { cwd: directory, env: { ...process.env, NO_PROXY: '127.0.0.1' }, maxBuffer: 1 << 26 });
const java = (...args: string[]) => run('java', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', ...args);

beforeEach(async () => {
  directory = mkdtempSync(path.join(tmpdir(), 'triptych-generated-'));
  gateway = await testGateway({ clock: systemClock, imports: [ListsModule.forFeature(defineList('wishlist', { kind: 'set' }))] });
  for (const id of ['alien-1979', 'heat-1995', 'ran-1985']) {
    const operation = { kind: 'add', value: Buffer.from(JSON.stringify({ id, title: id, ...FILM, ...RATINGS })) } as const;
    for (const row of [ALL_FILMS, genreRow(FILM.genre)])
      await lastValueFrom(
        gateway.store.write({ ...row, item: id, operation, level: 'QUORUM' }, serviceContext('test', Infinity)),
      );
  }
  const following = gateway.app.get(CatalogReader).following$.subscribe();
  url = await gateway.listen();
  document = (await gateway.ask('GET', '/docs/json')).text;
  const paths = Object.entries<object>(JSON.parse(document).paths).filter(([route]) => !route.endsWith('/events'));
  uncalled = new Set(paths.flatMap(([route, item]) => Object.keys(item).map((method) => `${method.toUpperCase()} ${route}`)));
  gateway.app.getHttpServer().on('request', (request) => {
    const line = `${request.method} ${request.url!.split('?')[0]}`;
    for (const one of uncalled) if (new RegExp(`^${one.replaceAll(/\{\w+\}/g, '[^/]+')}$`).test(line)) uncalled.delete(one);
  });
  return () => following.unsubscribe();
});
afterEach(async () => {
  await gateway.close();
  rmSync(directory, { recursive: true, force: true });
});

it.skipIf(lacks('python', NO_PYTHON))('every operation works from openapi-python-client', async () => {
  await generatePythonClient(document, directory);
  copyFileSync(path.join(import.meta.dirname, 'calls.py'), path.join(directory, 'calls.py'));
  await run(PYTHON, 'calls.py', url);
  expect([...uncalled]).toEqual([]);
});

it.skipIf(lacks('java', NO_JAVA))('every operation works from the Kotlin client of OpenAPI Generator', async () => {
  const page = readFileSync('docs/use/other-languages.md', 'utf8').replaceAll('\\\n', '');
  const command = /^openapi-generator-cli (.*)/m.exec(page)![1]!.replace(/http:\S+/, 'api.json');
  const forWishlist = ',WishlistEntryBody_position=kotlin.Any,MoveItem_position=kotlin.Any';
  writeFileSync(path.join(directory, 'api.json'), document);
  const generator = await classpathOf(['org.openapitools:openapi-generator-cli:7.27.0']);
  await java('-cp', generator, 'org.openapitools.codegen.OpenAPIGenerator', ...(command + forWishlist).split(/ +/));

  const compiler = await classpathOf([`org.jetbrains.kotlin:kotlin-compiler:${KOTLIN}`]);
  const jars = await classpathOf([
    `org.jetbrains.kotlin:kotlin-stdlib:${KOTLIN}`,
    `org.jetbrains.kotlin:kotlin-reflect:${KOTLIN}`,
    'com.squareup.moshi:moshi-kotlin:1.15.2',
    'com.squareup.moshi:moshi-adapters:1.15.2',
    OKHTTP,
  ]);
  const sources = ['triptych-client/src/main', path.join(import.meta.dirname, 'Calls.kt')];
  const flags = ['-no-stdlib', '-no-reflect', '-nowarn', '-cp', jars, '-d', 'classes'];
  await java('-cp', compiler, 'org.jetbrains.kotlin.cli.jvm.K2JVMCompiler', ...flags, ...sources);
  await java('-cp', `${jars}${path.delimiter}classes`, 'CallsKt', url);
  expect([...uncalled]).toEqual([]);
});
