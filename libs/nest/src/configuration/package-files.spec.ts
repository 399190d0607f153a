import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { applicationOf } from './package-files.js';

it("the application is the named package above the program, unless the program is in Triptych's build", () => {
  const root = mkdtempSync(path.join(tmpdir(), 'triptych-application-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const at = (file: string): string => path.join(root, file);
  const files = {
    'package.json': '{ "name": "shop", "version": "1.2.0" }',
    'dist/package.json': '{ "type": "commonjs" }',
    'dist/main.js': '',
    '.triptych/build/apps/gateway/main.js': '',
  };
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(path.dirname(at(file)), { recursive: true });
    writeFileSync(at(file), text);
  }
  const programs = ['dist/main.js', 'dist/main', '.triptych/build/apps/gateway/main.js'];
  expect(programs.map((program) => applicationOf(at(program), at('.triptych/build')))).toEqual([
    'shop@1.2.0',
    'shop@1.2.0',
    null,
  ]);
});
