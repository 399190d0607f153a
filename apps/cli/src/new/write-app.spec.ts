import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { type PackageSource, writeApp } from './write-app.js';

let parent: string;
let installed: PackageSource;
beforeEach(() => {
  parent = mkdtempSync(path.join(tmpdir(), 'triptych-app-'));
  installed = { root: path.join(parent, 'node_modules/triptych'), isClone: false };
  cpSync('examples/new-app', path.join(installed.root, 'examples/new-app'), { recursive: true });
  mkdirSync(path.join(installed.root, 'node_modules/lmdb'), { recursive: true });
});
afterEach(() => rmSync(parent, { recursive: true }));

it('writes a project that depends on its own copy of the package', () => {
  writeApp('my-gateway', parent, installed);
  const project = path.join(parent, 'my-gateway');
  expect(readdirSync(project)).toEqual(expect.arrayContaining(['.gitignore', 'nest-cli.json', 'tsconfig.json', 'src']));
  const { name, dependencies } = JSON.parse(readFileSync(path.join(project, 'package.json'), 'utf8'));
  const tarball = dependencies['@triptych-queue/triptych'].replace('file:', '');
  const packed = execFileSync('tar', ['-tzf', tarball], { cwd: project, encoding: 'utf8' });
  expect(name).toBe('my-gateway');
  expect(packed).toContain('triptych/examples/new-app/src/main.ts');
  expect(packed).not.toContain('lmdb');
});

it('writes the files that ship the project, under its name', () => {
  writeApp('shop', parent, installed);
  const read = (file: string): string => readFileSync(path.join(parent, 'shop', file), 'utf8');
  for (const file of ['Containerfile', 'deploy/shop.service', 'deploy/kubernetes.yaml'])
    expect(read(file)).not.toContain('new-app');
  for (const file of ['.gitignore', '.dockerignore']) expect(read(file)).toMatch(/^\.env$/m);
  expect(read('.dockerignore')).toMatch(/^\*\*\/\.npmrc$/m);
  // The last stage is the image. It copies named build results, and never the project.
  expect(read('Containerfile').split('\nFROM ').at(-1)).not.toMatch(/^COPY (?!--from=build \/app\/\S)/m);
  expect(read('.github/workflows/ci.yml')).toContain('npm run drill');
  // The team's code has its own user, and no secret but its credential.
  expect(read('deploy/shop.service')).toMatch(/^DynamicUser=yes$/m);
  expect(read('deploy/shop.service')).not.toMatch(/^(User|StateDirectory|CacheDirectory)=|--data/m);
  expect(read('deploy/kubernetes.yaml').match(/secret(Name|Ref|KeyRef): \S+|claimName|hostPath/g)).toEqual(['secretName: shop']);
  // The unit is as hardened as Triptych's own, and stops in the same way, with 20 more seconds for its followers.
  const supervision = (unit: string): string => unit.slice(unit.indexOf('Restart=always')).replaceAll(/^#.*/gm, '');
  const own = readFileSync('deploy/systemd/triptych.service', 'utf8');
  const withFollowers = own.replace(/(?<=^TimeoutStopSec=)\d+/m, (seconds) => `${Number(seconds) + 20}`);
  expect(supervision(read('deploy/shop.service'))).toBe(supervision(withFollowers));
});

it('writes nothing if the name is invalid or taken, or if a step fails', () => {
  mkdirSync(path.join(parent, 'taken'));
  for (const name of ['', '../up', 'My App', '-x'])
    expect(() => writeApp(name, parent, installed)).toThrow('is not a valid name');
  expect(() => writeApp('taken', parent, installed)).toThrow('taken already exists');
  expect(() => writeApp('fails', parent, { ...installed, root: path.join(parent, 'none') })).toThrow('could not write fails');
  expect([readdirSync(parent), readdirSync(path.join(parent, 'taken'))]).toEqual([['node_modules', 'taken'], []]);
});
